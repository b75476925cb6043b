/** Chooses the programs that the demo runs. Built ones start several times faster than the sources. */
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../test/support/repository.ts';
import type { Narrator } from './narrator.ts';

const sources = 'packages/*/{src,agents,checks,drivers,helpers,start}/**';
/** The build writes the console's page last. */
const lastBuilt = 'dist/packages/console/page';

const modifiedAt = (path: string): number => statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** The directory of the built programs, or of the source launchers if the build is missing or out of date. */
export function choosePrograms(narrator: Narrator): string {
  const builtAt = modifiedAt(lastBuilt);
  if (globSync(sources, { cwd: root }).every((path) => modifiedAt(path) <= builtAt)) return join(root, 'dist', 'bin');
  narrator.print('running from source, because dist/ is out of date; after "npm run build", the start is faster');
  return join(root, 'node_modules', '.bin');
}
