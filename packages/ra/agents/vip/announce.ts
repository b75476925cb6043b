/**
 * Requests the announcement of a floating IP address from the daemon (`packages/daemon/src/host/announcer`). Without a daemon,
 * the announcer runs as a program. If that fails too, `arping` or the kernel's `ndisc_notify` replaces it.
 */
import { existsSync } from 'node:fs';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import { Failure, type Operation } from './operation.ts';
import { type Address, wordsOf } from './settings.ts';
import { empty, linesOf, writeLines } from './state.ts';

export type Cause = '' | 'move' | 'restore';

/** Leaves its arguments running, and waits only until they close their output. */
const untilDetached = ['/bin/sh', '-c', 'printf %s "$(exec setsid -w "$@" </dev/null 2>&1 &)"', 'sh'];
/** Leaves its arguments running, and prints their pid. */
const inBackground = ['/bin/sh', '-c', 'command -v "$1" >/dev/null || exit; "$@" >/dev/null 2>&1 & echo $!', 'sh'];

function announcer({ call, machine }: Operation, ...args: readonly string[]): readonly string[] {
  const built = `${machine.packages}/daemon/src/announcer.js`;
  const program = existsSync(built) ? built : `${machine.packages}/daemon/bin/announcer.js`;
  const node = call.environment['SYSTOLE_NODE'] ?? '';
  return [existsSync(node) ? node : process.execPath, '--', program, ...args];
}

export function stopAnnouncing({ files, machine }: Operation): void {
  empty(files.announcement);
  empty(files.finding);
  for (const pid of linesOf(files.arping).flatMap(wordsOf))
    if (textOrEmpty(`${machine.root}/proc/${pid}/comm`) === 'arping\n') machine.terminate(Number(pid));
  empty(files.arping);
}

export async function announce(op: Operation, device: string, cause: Cause): Promise<void> {
  const { call, files } = op;
  const { ip, additional, count, intervalMs, refreshS, duplicates } = op.settings;
  if (count === 0 && refreshS === 0 && duplicates !== 'after') return;
  const options = [count, intervalMs, refreshS, duplicates, process.hrtime.bigint(), cause].join(' ').trimEnd();
  const request = (by: string): readonly string[] => [
    `${by} ${device} ${ip.text} ${options}`,
    ...additional.map((one) => `${one.device || device} ${one.text}`),
  ];
  const isServed = existsSync(files.served);
  const isWritten = writeLines(files.announcement, request(isServed ? 'daemon' : 'agent'));
  if (isWritten && isServed) return;
  if (!isWritten) call.log(`cannot write ${files.announcement}, so ${ip.text} is announced without it`);
  const args = isWritten ? ['announce', files.announcement] : ['once', request('agent').join('\n')];
  const { code, output, error } = await op.run([...untilDetached, ...announcer(op, ...args)]);
  if (code !== 0 || output !== '') await announceOtherwise(op, device, output || error);
  for (const line of linesOf(files.finding)) call.log(line);
}

async function announceOtherwise(op: Operation, defaultDevice: string, problem: string): Promise<void> {
  const { ip, additional, count } = op.settings;
  const pids: string[] = [];

  async function byKernel({ text, prefix }: Address, device: string): Promise<string | undefined> {
    if (!writeLines(`${op.machine.root}/proc/sys/net/ipv6/conf/${device}/ndisc_notify`, ['1'])) return problem;
    const { code, error } = await op.run(['ip', 'address', 'change', `${text}/${prefix}`, 'dev', device]);
    return code === 0 ? undefined : `${problem}; ${error}`;
  }

  async function byArping({ text }: Address, device: string): Promise<string | undefined> {
    // If packet sockets are not permitted, arping cannot open one either.
    if (problem.includes('packet socket')) return problem;
    for (const kind of ['-U', '-A']) {
      const limit = String(count + 1);
      const arping = ['arping', '-q', '-c', limit, '-w', limit, kind, '-I', device, text];
      const { code, output } = await op.run([...inBackground, ...arping]);
      if (code !== 0) return problem;
      pids.push(output);
      writeLines(op.files.arping, [pids.join(' ')]);
    }
    return undefined;
  }

  for (const address of [ip, ...additional]) {
    const cause = await (address.isIpv6 ? byKernel : byArping)(address, address.device || defaultDevice);
    if (cause === undefined) continue;
    const finding = `${address.text} is not announced, so neighbours will be slow to notice the move: ${cause}`;
    if (!writeLines(op.files.finding, [finding])) op.call.log(finding);
  }
}

/** @throws Failure if another host has the IPv4 address. */
export async function checkUnused(op: Operation, device: string): Promise<void> {
  const { text } = op.settings.ip;
  const used = (holder: string): Failure => new Failure(`another host on ${device} has the address ${text}: ${holder}`);
  const look = await op.run(announcer(op, 'look', device, text));
  if (look.code === 1) return;
  if (look.code === 0) throw used(look.output);
  const { isInstalled, code, output } = await op.run(['arping', '-D', '-c', '2', '-w', '2', '-I', device, text]);
  if (!isInstalled)
    throw new Failure(`could not check for another host with the address ${text}: ${look.output || look.error}`);
  if (code !== 0) throw used(/\[(.*?)\]/u.exec(output)?.[1] ?? output);
}
