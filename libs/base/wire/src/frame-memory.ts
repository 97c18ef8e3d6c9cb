/** Small frames are parts of arrays of this size. */
const PIECE_BYTES = 16 * 1024;
/** A larger frame has its own array, so that little is lost at the end of a shared one. */
const SHARED_BYTES_MAX = 2 * 1024;
const ALIGNMENT = 8;

/** The bytes from `start` on belong to the caller and are zero. */
export interface FrameMemory {
  readonly bytes: Uint8Array;
  /** Covers all of `bytes`. */
  readonly view: DataView;
  readonly start: number;
}

interface Piece {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

let piece = makePiece(PIECE_BYTES);
let used = 0;

/**
 * Zeroed memory for a frame of `length` bytes. Most frames have one or two hundred bytes and live for less than a
 * millisecond: a separate buffer and view for each would cost more than its content. Parts of a shared array are never
 * reused; the array is released with the last of its frames.
 */
export function frameMemory(length: number): FrameMemory {
  if (length > SHARED_BYTES_MAX) return { ...makePiece(length), start: 0 };
  if (used + length > PIECE_BYTES) {
    piece = makePiece(PIECE_BYTES);
    used = 0;
  }
  const start = used;
  used += Math.ceil(length / ALIGNMENT) * ALIGNMENT;
  return { bytes: piece.bytes, view: piece.view, start };
}

function makePiece(length: number): Piece {
  const bytes = new Uint8Array(length);
  return { bytes, view: new DataView(bytes.buffer) };
}
