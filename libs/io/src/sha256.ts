/** Bytes of a {@link sha256} digest. */
export const SHA256_BYTES = 32;
const BLOCK_BYTES = 64;

/** First 32 bits of the fractional parts of the cube roots of the first 64 primes, and of the square roots of eight. */
const ROUNDS = new Int32Array(64);
const START = new Int32Array(8);
for (let prime = 2, found = 0; found < 64; prime++) {
  let divisor = 2;
  while (divisor * divisor <= prime && prime % divisor !== 0) divisor++;
  if (divisor * divisor <= prime) continue;
  if (found < 8) START[found] = fraction(prime, 2);
  ROUNDS[found++] = fraction(prime, 3);
}

/** Exact: a double has too few bits after the binary point for the larger roots. */
function fraction(prime: number, degree: 2 | 3): number {
  // The largest root of prime * 2^(32 * degree), bit by bit.
  const target = BigInt(prime) << BigInt(32 * degree);
  let root = 0n;
  for (let bit = 1n << 36n; bit > 0n; bit >>= 1n) {
    const next = root | bit;
    if (next ** BigInt(degree) <= target) root = next;
  }
  return Number(BigInt.asIntN(32, root));
}

const schedule = new Int32Array(64);
const state = new Int32Array(8);
const tail = new Uint8Array(2 * BLOCK_BYTES);

/** SHA-256 of all of `bytes` (FIPS 180-4). The pure twin of `Kernels.sha256`. */
export function sha256(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  state.set(START);
  let at = 0;
  for (; at + BLOCK_BYTES <= length; at += BLOCK_BYTES) addBlock(bytes, at);
  const rest = length - at;
  tail.fill(0);
  for (let i = 0; i < rest; i++) tail[i] = bytes[at + i];
  tail[rest] = 0x80;
  const tailBytes = rest + 9 <= BLOCK_BYTES ? BLOCK_BYTES : 2 * BLOCK_BYTES;
  storeU32Be(tail, tailBytes - 8, Math.floor(length / 2 ** 29));
  storeU32Be(tail, tailBytes - 4, length << 3);
  addBlock(tail, 0);
  if (tailBytes > BLOCK_BYTES) addBlock(tail, BLOCK_BYTES);
  const digest = new Uint8Array(SHA256_BYTES);
  for (let i = 0; i < 8; i++) storeU32Be(digest, 4 * i, state[i]);
  return digest;
}

function storeU32Be(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function addBlock(bytes: Uint8Array, start: number): void {
  const w = schedule;
  for (let i = 0, at = start; i < 16; i++, at += 4) {
    w[i] = (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];
  }
  for (let i = 16; i < 64; i++) {
    const x = w[i - 15];
    const y = w[i - 2];
    const s0 = ((x >>> 7) | (x << 25)) ^ ((x >>> 18) | (x << 14)) ^ (x >>> 3);
    const s1 = ((y >>> 17) | (y << 15)) ^ ((y >>> 19) | (y << 13)) ^ (y >>> 10);
    w[i] = (w[i - 16] + s0 + w[i - 7] + s1) | 0;
  }
  let [a, b, c, d, e, f, g, h] = state;
  for (let i = 0; i < 64; i++) {
    const s1 = ((e >>> 6) | (e << 26)) ^ ((e >>> 11) | (e << 21)) ^ ((e >>> 25) | (e << 7));
    const t1 = (h + s1 + ((e & f) ^ (~e & g)) + ROUNDS[i] + w[i]) | 0;
    const s0 = ((a >>> 2) | (a << 30)) ^ ((a >>> 13) | (a << 19)) ^ ((a >>> 22) | (a << 10));
    const t2 = (s0 + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + t1) | 0;
    d = c;
    c = b;
    b = a;
    a = (t1 + t2) | 0;
  }
  state[0] += a;
  state[1] += b;
  state[2] += c;
  state[3] += d;
  state[4] += e;
  state[5] += f;
  state[6] += g;
  state[7] += h;
}

/**
 * SHA-256 by native code.
 * @param native the digest as text with one character per byte, which Node.js makes in a quarter of the time of a
 * buffer
 */
export function sha256Over(native: (bytes: Uint8Array) => string): typeof sha256 {
  return (bytes) => {
    const text = native(bytes);
    const digest = new Uint8Array(SHA256_BYTES);
    for (let i = 0; i < SHA256_BYTES; i++) digest[i] = text.charCodeAt(i);
    return digest;
  };
}
