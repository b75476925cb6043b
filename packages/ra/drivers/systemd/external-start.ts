/** Finds out who has started a unit. systemd does not record that, so it is inferred from what happened at the same time. */
import type { Operation } from './operation.ts';
import type { Unit } from './unit.ts';

const logTimeoutMs = 1000;

/** The first group of the last message that matches, among those that these programs logged shortly before a start. */
async function loggedBefore(
  op: Operation,
  startedS: number,
  rangeS: number,
  pattern: RegExp,
  programs: readonly string[],
): Promise<string | undefined> {
  const range = [`--since=@${startedS - rangeS}`, `--until=@${startedS + 1}`];
  const matches = programs.map((program) => `SYSLOG_IDENTIFIER=${program}`);
  const { stdout } = await op.call.run(['journalctl', '--quiet', '--no-pager', '--output=cat', ...range, ...matches], {
    timeoutMs: logTimeoutMs,
  });
  return [...stdout.matchAll(pattern)].at(-1)?.[1];
}

/** The package that dpkg was configuring in the minute before a start. Its log has local times. */
export function packageBeingInstalled(log: string, startedS: number): string | undefined {
  let current: string | undefined;
  for (const line of log.split('\n')) {
    const [date, time, action, first, second] = line.split(' ');
    const atS = new Date(`${date}T${time}`).getTime() / 1000;
    if (action === 'configure' && atS >= startedS - 60 && atS <= startedS) current = first;
    if (action === 'status' && first === 'installed' && second === current && atS < startedS) current = undefined;
  }
  return current?.replace(/:.*/u, '');
}

/** A unit that pulls another in counts as its starter if both were started within this time. */
const togetherUs = 2_000_000;

async function starter(op: Operation, unit: Unit): Promise<string> {
  const startedS = Math.floor((unit.startedAtMs || Date.now()) / 1000);
  const sudoer = await loggedBefore(op, startedS, 5, /^ *(\S+) : .*COMMAND=.*(?:systemctl|service) .*start/gmu, [
    'sudo',
  ]);
  if (sudoer !== undefined) return `by ${sudoer} with sudo`;
  const { stdout: log } = await op.call.run(['tail', '-n', '200', '/var/log/dpkg.log'], { timeoutMs: logTimeoutMs });
  const installed = packageBeingInstalled(log, startedS);
  if (installed !== undefined) return `during the installation of the package ${installed}`;
  const other = (await op.units(unit.pulledInBy)).find(
    ({ startedUs }) => Math.abs(startedUs - unit.startedUs) < togetherUs,
  );
  const bootedUs = await op.managerProperty<number>('FinishTimestampMonotonic');
  if (bootedUs === 0 || unit.startedUs <= bootedUs)
    return other === undefined ? 'at boot' : `at boot, by ${other.name}`;
  if (other !== undefined) return `by ${other.name}`;
  const trigger = (await op.units(unit.triggeredBy)).find(({ active }) => active === 'active');
  if (trigger !== undefined) return `probably by ${trigger.name}`;
  const login = await loggedBefore(op, startedS, 600, /^Accepted \S+ for (\S+ from \S+)/gmu, ['sshd', 'sshd-session']);
  return `with systemctl, by a user or a deployment tool${login === undefined ? '' : ` (last SSH login: ${login})`}`;
}

/** The reason with which a successful probe reports that the cluster did not start this copy. Only this copy is then stopped. */
export const externalStart = (cause: string): string => `started outside the cluster: ${cause}`;

export async function explainExternalStart(op: Operation, unit: Unit): Promise<void> {
  op.reason = externalStart(`${unit.name} was started ${await starter(op, unit)}`);
}
