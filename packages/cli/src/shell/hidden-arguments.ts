/** Restores the arguments that the launcher has moved out of the process table (`packaging/launcher.ts`). */

/** Removes their variables from `environment`, so that no child process inherits them. */
export const restoredArguments = (args: readonly string[], environment: NodeJS.ProcessEnv): readonly string[] =>
  args.map((shown, index) => {
    const name = `SYSTOLE_ARGUMENT_${index + 1}`;
    const word = environment[name];
    Reflect.deleteProperty(environment, name);
    return shown === '******' ? (word ?? shown) : shown;
  });
