/** Executes the calls of a generator in a program that has promises. */

/** The same calls, each of which may be asynchronous. */
export type Host<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Result | Promise<Result>
    : never;
};

interface Call {
  readonly name: string;
  readonly args: readonly unknown[];
}

export async function executeOn<Result>(host: object, steps: Generator<Call, Result, unknown>): Promise<Result> {
  const calls = host as Readonly<Record<string, (...args: readonly unknown[]) => unknown>>;
  let next = steps.next();
  while (next.done !== true) {
    const { name, args } = next.value;
    const call = calls[name];
    if (call === undefined) throw new Error(`the host does not implement "${name}"`);
    next = await Promise.try(call, ...args).then(
      (result) => steps.next(result),
      (error: unknown) => steps.throw(error),
    );
  }
  return next.value;
}
