/** Runs asynchronous tasks one after another. A failed task rejects its own promise and does not block the next. */
export class Serial {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(task: () => Promise<T> | T): Promise<T> {
    const result = this.#last.then(task, task);
    this.#last = result;
    return result;
  }
}
