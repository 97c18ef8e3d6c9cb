import type { BlockCodec } from '@holdfast/lsm';

const RUN_MAX = 255;

/**
 * Takes the place of LZ4, which is native code, on simulated machines. A run of zeros becomes a zero and its length; other
 * bytes stay. The numbers in logs and tables have enough zeros for that.
 */
export const runLengthCodec: BlockCodec = {
  name: 'lz4',

  compress(input, bytesMax) {
    const output = new Uint8Array(bytesMax + 1);
    let length = 0;
    for (let at = 0; at < input.length && length < bytesMax;) {
      const start = at++;
      output[length++] = input[start];
      if (input[start] !== 0) continue;
      while (at < input.length && input[at] === 0 && at - start < RUN_MAX) at++;
      output[length++] = at - start;
    }
    return length < bytesMax ? output.subarray(0, length) : undefined;
  },

  decompress(input, output) {
    output.fill(0);
    let length = 0;
    for (let at = 0; at < input.length; at++) {
      if (input[at] === 0) length += input[++at];
      else output[length++] = input[at];
    }
    return length === output.length;
  },
};
