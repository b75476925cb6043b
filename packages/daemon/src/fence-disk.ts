/**
 * The fence agent `fence_disk`. Like all fence agents, it reads `name=value` lines from standard input. It runs as a
 * separate process, so a hung disk never blocks the daemon.
 */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import process from 'node:process';
import { disksMax } from '@systole/stonith/disk';
import { fence } from './host/disk/fence.ts';

function readOptions(): ReadonlyMap<string, string> {
  const lines = readFileSync(0, 'utf8').split('\n');
  const isOption = (line: string): boolean => line.includes('=') && !line.startsWith('#');
  return new Map(
    lines.filter(isOption).map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
}

async function main(): Promise<number> {
  const options = readOptions();
  const complain = (text: string): void => void process.stderr.write(`${text}\n`);
  const action = (options.get('action') ?? options.get('option') ?? 'reboot').toLowerCase();
  const disks = (options.get('devices') ?? '').split(/[\s,;]+/u).filter((path) => path !== '');
  const target = options.get('plug') ?? options.get('port') ?? options.get('nodename') ?? '';
  if (disks.length === 0 || disks.length > disksMax) {
    complain(`the devices parameter lists ${disks.length} disks; it must list 1 to ${disksMax}`);
    return 1;
  }
  if (['on', 'off', 'reboot', 'status'].includes(action) && target === '') {
    complain('no target node: the plug parameter is missing');
    return 1;
  }
  const watcher = options.get('watcher') ?? 'known';
  if (watcher !== 'known' && watcher !== 'assumed') {
    complain(`watcher must be known or assumed, not "${watcher}"`);
    return 1;
  }
  const { code, out, complaint } = await fence(action, {
    disks,
    target,
    sender: hostname(),
    watcher,
    report: complain,
  });
  if (out !== undefined && out !== '') process.stdout.write(`${out}\n`);
  if (complaint !== undefined && complaint !== '') complain(complaint);
  return code;
}

process.exitCode = await main();
