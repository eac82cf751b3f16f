/** Limits the work of an algorithm that may give up and answer "can't tell". */
export class WorkBudget {
  private left: number;

  constructor(units: number) {
    this.left = units;
  }

  get isUsedUp(): boolean {
    return this.left < 0;
  }

  /** Returns false if the work must not be done. */
  spend(units: number): boolean {
    this.left -= units;
    return !this.isUsedUp;
  }
}
