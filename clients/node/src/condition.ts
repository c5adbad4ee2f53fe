/** Lets callers wait until some state may have changed. */
export class Condition {
  readonly #waiters = new Set<() => void>();

  /** Resolves at the next notify, when signal aborts, or after ms. It never rejects. */
  wait(signal: AbortSignal | undefined, ms?: number): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", wake);
        this.#waiters.delete(wake);
        resolve();
      };
      const timer = ms === undefined ? undefined : setTimeout(wake, ms);
      signal?.addEventListener("abort", wake);
      this.#waiters.add(wake);
    });
  }

  notify(): void {
    for (const wake of this.#waiters) wake();
  }
}
