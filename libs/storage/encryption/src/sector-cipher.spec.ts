import { createDecipheriv, randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { SectorCipher } from './sector-cipher.ts';

const KEY = randomBytes(32);

/** The content of stored sectors, each decrypted on its own by OpenSSL's counter mode. */
function decryptEach(stored: Uint8Array): Buffer {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < stored.length; at += 512) {
    const [counter, ciphertext] = [stored.subarray(at, at + 16), stored.subarray(at + 16, at + 512)];
    const isWritten = counter.some((byte) => byte !== 0);
    parts.push(
      isWritten ? createDecipheriv('aes-256-ctr', KEY, counter).update(ciphertext) : new Uint8Array(496),
    );
  }
  return Buffer.concat(parts);
}

describe('a SectorCipher', () => {
  it('continues a keystream for 1 MiB, and then starts another one', () => {
    const cipher = new SectorCipher(KEY);
    const counters = Array.from({ length: 9 }, () => {
      const stored = Buffer.from(cipher.encrypt(new Uint8Array(256 * 1024).fill(7)));
      expect(decryptEach(stored).every((byte) => byte === 7)).toBe(true);
      return BigInt(`0x${stored.toString('hex', 0, 16)}`);
    });
    const continues = counters.slice(1).map((counter, i) => counter - counters[i] === 16_384n);
    expect(continues).toEqual([true, true, true, false, true, true, true, false]);
    expect(new Set(counters.map((counter) => counter >> 32n)).size).toBe(3);
  });

  it('decrypts short and long parts, across keystreams and unwritten sectors', () => {
    const [one, other] = [new SectorCipher(KEY), new SectorCipher(KEY)];
    const stored = Buffer.concat([
      one.encrypt(randomBytes(3 * 512)),
      one.encrypt(randomBytes(512)),
      other.encrypt(randomBytes(2 * 512)),
      randomBytes(512).fill(0, 0, 16),
      one.encrypt(randomBytes(13 * 512)),
    ]);
    const content = decryptEach(stored);
    for (const skip of [0, 1, 15, 16, 17, 495])
      for (let sectors = 0; sectors <= 20; sectors++)
        for (const unwanted of [0, 1, 16, 495]) {
          const target = Buffer.alloc(Math.max(0, sectors * 496 - skip - unwanted), 9);
          one.decrypt(stored.subarray(0, sectors * 512), skip, target);
          const expected = content.subarray(skip, skip + target.length);
          expect(target.equals(expected), `${target.length} bytes from ${skip}`).toBe(true);
        }
  });
});
