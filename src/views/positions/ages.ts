/** Does nothing. It goes together with its last use, in `kafka-service.ts`. */
export class OffsetAges {
  readonly options: object;

  constructor(options: object) {
    this.options = options;
  }
}
