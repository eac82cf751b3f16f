/** Steps through a message in the classic or the flexible encoding, without keeping its lists. */
import { MessageReader } from '../kafka/protocol/message-reader.js';

export class FieldWalk extends MessageReader {
  readonly isFlexible: boolean;

  constructor(buffer: Buffer, isFlexible: boolean) {
    super(buffer);
    this.isFlexible = isFlexible;
  }

  string(): string {
    return this.isFlexible ? this.compactText() : this.text();
  }

  /** The length of a list; 0 for null. */
  listLength(): number {
    return Math.max(this.isFlexible ? this.varint() - 1 : this.int32(), 0);
  }

  /** Visits each structure of a list. `visit` must read at least one byte, so a false count ends with the message. */
  each(visit: () => void): void {
    for (let left = this.listLength(); left > 0; left -= 1) {
      visit();
      if (this.isFlexible) this.skipTags();
    }
  }
}
