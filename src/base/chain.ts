/**
 * An intrusive linked list: items hold their own links, so adding or removing one takes constant time and allocates nothing. An item must
 * be in at most one chain; the chain never checks that.
 */
export interface Linked<T> {
  before: T | undefined;
  after: T | undefined;
}

export class Chain<T extends Linked<T>> {
  first: T | undefined;
  last: T | undefined;

  append(item: T): void {
    item.before = this.last;
    item.after = undefined;
    if (this.last === undefined) {
      this.first = item;
    } else {
      this.last.after = item;
    }
    this.last = item;
  }

  remove(item: T): void {
    const { before, after } = item;
    if (before === undefined) {
      this.first = after;
    } else {
      before.after = after;
    }
    if (after === undefined) {
      this.last = before;
    } else {
      after.before = before;
    }
    item.before = undefined;
    item.after = undefined;
  }
}
