/** Runs one check of `ocf:systole:check`. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { perform } from '../../checks/perform.ts';
import { runCommandLine } from '../../checks/program.ts';
import { bad, type CheckResult, good } from '../../checks/result.ts';
import type { Settings } from './settings.ts';

/** The kernel truncates process names to this many characters. */
const processNameMax = 15;

/** Returns an empty string if the process has exited, or if the interface is down or missing. */
function readKernelFile(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EINVAL', 'ENODEV'].includes((error as NodeJS.ErrnoException).code ?? '')) return '';
    throw error;
  }
}

/** The process that matched last time. Trying it first avoids a scan of all processes. */
let knownPid: string | undefined;

function checkProcess(name: string): CheckResult {
  const matches = (pid: string): boolean =>
    /^\d+$/u.test(pid) &&
    /\((.*)\) [^ZX] [^)]*$/su.exec(readKernelFile(`/proc/${pid}/stat`))?.[1] === name.slice(0, processNameMax);
  if (knownPid === undefined || !matches(knownPid)) knownPid = readdirSync('/proc').find(matches);
  return knownPid === undefined ? bad(`no process named ${name} is running`) : good;
}

function checkLink(name: string): CheckResult {
  const carrier = readKernelFile(`/sys/class/net/${name}/carrier`);
  if (carrier === '1') return good;
  if (carrier === '0') return bad(`interface ${name} has no link`);
  return bad(`interface ${name} ${existsSync(`/sys/class/net/${name}`) ? 'is down' : 'does not exist'}`);
}

export async function checkSubject({ subject, timeoutMs }: Settings): Promise<CheckResult> {
  switch (subject.kind) {
    case 'run': {
      const { code, why } = await runCommandLine(subject.commandLine, subject.user, timeoutMs);
      return code === 0 ? good : bad(why);
    }
    case 'process':
      return checkProcess(subject.name);
    case 'link':
      return checkLink(subject.name);
    case 'network':
      return perform(subject.check, subject.address);
    case 'timer':
      return good;
  }
}
