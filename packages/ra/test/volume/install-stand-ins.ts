/** Turns the shell functions in `stand-ins/` into programs that the volume agent can call. */
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { linkHarmlessPrograms, locate } from '../relocated-agent.ts';

const standIns = join(import.meta.dirname, 'stand-ins');

/** Creates `directory` with a launcher for each stand-in, and links to the harmless programs. */
export function installStandIns(directory: string): void {
  linkHarmlessPrograms(directory);
  symlinkSync(locate('flock'), join(directory, 'real-flock'));
  for (const file of readdirSync(standIns)) {
    for (const [name] of readFileSync(join(standIns, file), 'utf8').matchAll(/(?<=^tool_)\w+/gmu)) {
      const program = name.replace(/^(mkfs|rpc)_/u, '$1.').replace(/^systole_/u, 'systole-');
      const launcher = `#!/bin/sh\n. '${standIns}/call.sh'\n. '${standIns}/${file}'\ncall ${program} tool_${name} "$@"\n`;
      writeFileSync(join(directory, program), launcher, { mode: 0o755 });
    }
  }
}
