/** Gives each distinct value of a column a code, in the order in which the values first appear. */
import { COLUMN_VALUE_BYTES_MAX, DICTIONARY_BYTES_MAX, DICTIONARY_TRIES_MAX } from './limits.js';
import { CODE_NOT_KEPT, type Column } from './block.js';
import { IntegerList } from './packed-integers.js';

const EMPTY = 0;

export class Dictionary {
  private bytes = new Uint8Array(4 * COLUMN_VALUE_BYTES_MAX);
  private used = 0;
  /** Where each code's value is in `bytes`. */
  private readonly starts = new IntegerList();
  private readonly lengths = new IntegerList();
  /** Codes by hash, with linear probing. At most half of the cells are in use. */
  private cells = new Int32Array(256);
  private readonly bytesMax: number;

  constructor(bytesMax: number = DICTIONARY_BYTES_MAX) {
    this.bytesMax = bytesMax;
    for (let code = 0; code <= CODE_NOT_KEPT; code++) {
      this.starts.push(0);
      this.lengths.push(0);
    }
  }

  private get size(): number {
    return this.starts.count;
  }

  /** Returns the code of `value[0, length)`, or CODE_NOT_KEPT. */
  codeOf(value: Uint8Array, length: number): number {
    const cell = length > COLUMN_VALUE_BYTES_MAX ? -1 : this.findCell(value, 0, length);
    if (cell < 0) return CODE_NOT_KEPT;
    return this.cells[cell] === EMPTY ? this.add(cell, value, length) : this.cells[cell]!;
  }

  pack(): Pick<Column, 'values' | 'valueLengths'> {
    return { values: this.bytes.subarray(0, this.used), valueLengths: this.lengths.pack() };
  }

  /** Returns the cell that has the value or is free for it, or −1. */
  private findCell(from: Uint8Array, start: number, length: number): number {
    const { cells, bytes } = this;
    let hash = 0;
    for (let at = 0; at < length; at++) hash = Math.imul(hash ^ from[start + at]!, 0x2c1b3c6d);
    hash ^= hash >>> 15;
    for (let tries = 0; tries < DICTIONARY_TRIES_MAX; tries++) {
      const cell = (hash + tries) & (cells.length - 1);
      const code = cells[cell]!;
      if (code === EMPTY) return cell;
      if (this.lengths.values[code] !== length) continue;
      const kept = this.starts.values[code]!;
      let same = 0;
      while (same < length && bytes[kept + same] === from[start + same]) same++;
      if (same === length) return cell;
    }
    return -1;
  }

  private add(cell: number, value: Uint8Array, length: number): number {
    const { used, size: code } = this;
    if (used + length > this.bytesMax) return CODE_NOT_KEPT;
    if (used + length > this.bytes.length) {
      const grown = new Uint8Array(this.bytes.length * 2);
      grown.set(this.bytes);
      this.bytes = grown;
    }
    for (let at = 0; at < length; at++) this.bytes[used + at] = value[at]!;
    this.used += length;
    this.starts.push(used);
    this.lengths.push(length);
    this.cells[cell] = code;
    if (code * 2 > this.cells.length) this.rehash();
    return code;
  }

  private rehash(): void {
    this.cells = new Int32Array(this.cells.length * 4);
    for (let code = CODE_NOT_KEPT + 1; code < this.size; code++) {
      const cell = this.findCell(this.bytes, this.starts.values[code]!, this.lengths.values[code]!);
      if (cell >= 0) this.cells[cell] = code;
    }
  }
}
