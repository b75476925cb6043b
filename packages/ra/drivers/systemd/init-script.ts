/**
 * `SCRIPT ACTION [defer]` runs an init script on a machine where systemd has a unit of the same name.
 *
 * The shell functions that most scripts load pass every action to systemctl, which looks only at that one unit. Such a script is
 * therefore replaced by the driver for units, which also covers the unit's parts.
 */
import { access, constants, readFile, realpath } from 'node:fs/promises';
import { exitCode, ignoreCodes } from '@systole/kernel';
import { unitOfScript } from '../../src/places.ts';
import type { AgentCall, ResidentAgent } from '../../src/resident.ts';
import { agent as unitDriver } from './agent.ts';

const textOf = async (path: string): Promise<string> =>
  (await readFile(path, 'latin1').catch(ignoreCodes('ENOENT'))) ?? '';

const allows = (path: string, mode: number): Promise<boolean> =>
  access(path, mode).then(
    () => true,
    () => false,
  );

async function passesToSystemctl(script: string, { environment }: AgentCall): Promise<boolean> {
  if ((environment['SYSTEMCTL_SKIP_REDIRECT'] ?? '') !== '' || !(await allows(script, constants.X_OK))) return false;
  if (!/^\/etc\/(?:rc\.d\/)?init\.d\//u.test(await realpath(script))) return false;
  const text = await textOf(script);
  if (text.includes('SYSTEMCTL_SKIP_REDIRECT')) return false;
  if (
    /^[^#\n]*init\.d\/functions/mu.test(text) &&
    (await textOf('/etc/init.d/functions')).includes('systemctl_redirect')
  )
    return true;
  return (
    /^(?:#!)?[^#\n]*\/lib\/(?:lsb\/init-functions|init\/init-d-script)/mu.test(text) &&
    allows('/lib/lsb/init-functions.d/40-systemd', constants.F_OK)
  );
}

/** The status action of an init script has exit codes of its own. */
const statusCodes: Readonly<Record<number, number>> = {
  [exitCode.ok]: 0,
  [exitCode.degraded]: 0,
  [exitCode.notRunning]: 3,
};
const statusUnknown = 4;
/** With `defer`, tells the caller to run the script itself, so that a service inherits nothing from Node.js. */
const runScriptCode = 200;

export const agent: ResidentAgent = async (call) => {
  const [script = '', action = '', mode] = call.args;
  if (!(await passesToSystemctl(script, call))) {
    if (mode === 'defer') return { code: runScriptCode };
    // The shell also runs a script that has no `#!` line, and explains one that cannot be run.
    const { outcome, stdout, stderr } = await call.run(['/bin/sh', '-c', 'exec "$0" "$1"', script, action]);
    if (stderr !== '') call.log(stderr.trimEnd());
    if (outcome.type === 'exited') return { code: outcome.code, output: stdout };
    return {
      code: action === 'status' ? statusUnknown : exitCode.generic,
      output: stdout,
      reason: `${script} was killed`,
    };
  }
  const answer = await unitDriver({ ...call, args: [action, unitOfScript(script)] });
  return action === 'status' ? { ...answer, code: statusCodes[answer.code] ?? statusUnknown } : answer;
};
