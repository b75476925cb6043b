/** The exit code reference. The types require a description for every code in the programs' tables. */
import type { exitStatus } from '../../packages/cli/src/shell/failure.ts';
import type { exitCodes } from '../../packages/compat/src/call/command-context.ts';
import { type Sections, table } from './markdown.ts';

type Descriptions<Codes extends Readonly<Record<string, number>>> = Readonly<Record<Codes[keyof Codes], string>>;

const shell: Descriptions<typeof exitStatus> = {
  0: 'Success.',
  1: 'The command was refused or failed, or the answer to a query is no.',
  2: 'Usage error.',
  3: 'The resource, node or other object was not found.',
  4: 'Permission denied.',
  5: 'No quorum. Nothing was changed.',
  6: 'Timeout, or the connection was lost after the change was sent. The outcome is unknown.',
  7: 'The daemon is not running.',
  8: '`systole diff` found a difference.',
};

const tools: Descriptions<typeof exitCodes> = {
  0: 'Success.',
  1: 'Generic error.',
  2: 'Invalid argument.',
  3: 'Not supported.',
  4: 'Permission denied.',
  5: 'The agent is not installed.',
  64: 'Usage error, such as an unknown option.',
  65: 'The input could not be parsed.',
  66: 'The input file does not exist.',
  78: 'The configuration or the change is invalid.',
  102: 'The daemon is not reachable.',
  103: 'The update is older than the current configuration.',
  105: 'The object was not found.',
  107: 'The action is unsafe, and requires `--force`.',
  108: 'The object already exists.',
  109: 'Several objects match.',
  110: 'No quorum.',
  124: 'Timeout.',
};

export const exitCodeSections = (): Sections => ({
  shell: table(['Code', 'Meaning'], Object.entries(shell)),
  tools: table(['Code', 'Meaning'], Object.entries(tools)),
});
