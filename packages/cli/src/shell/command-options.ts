/** Parses the options of an individual command. Global options are in `options.ts`. */
import { parseArgs, type ParseArgsConfig } from 'node:util';
import { UsageError } from './failure.ts';

/** @throws UsageError for an unknown or malformed option. */
export function readCommandOptions<Config extends ParseArgsConfig>(
  args: readonly string[],
  config: Config,
): ReturnType<typeof parseArgs<Config & { args: string[] }>> {
  try {
    return parseArgs({ ...config, args: [...args] });
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
