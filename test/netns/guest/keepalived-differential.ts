/**
 * Runs in a guest with IPVS. It gives each configuration in a directory to keepalived, and its import to the agents, and
 * reports the kernel's state after both, with keepalived's own dump.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run, sleep, until } from '../../lab/command.ts';
import { root } from '../../support/repository.ts';

const [directory = ''] = process.argv.slice(2);
type Parameters = Readonly<Record<string, string>>;
const imports = JSON.parse(readFileSync(join(directory, 'imports.json'), 'utf8')) as Record<
  string,
  readonly Parameters[]
>;

const found = (what: string, value: unknown): void => console.log(JSON.stringify({ found: what, value }));
const table = (): Promise<string> => run(['ipvsadm', '-S', '-n']);
const routing = (): Promise<string> =>
  run(['sh', '-c', 'ip -o address show dev eth0 scope global; ip route show table all; ip rule; ip -6 rule']);

async function act(name: string, agent: string, action: string): Promise<string> {
  let output = '';
  for (const [index, parameters] of (imports[name] ?? []).entries()) {
    const variables = Object.entries(parameters).map(([key, value]) => [`OCF_RESKEY_${key}`, value] as const);
    const environment = {
      ...process.env,
      ...Object.fromEntries(variables),
      OCF_RESOURCE_INSTANCE: `${name}${index}`,
      OCF_RESKEY_arp_count: '0',
      OCF_RESKEY_check_duplicates: 'never',
    };
    output += await run([join(root, 'packages/ra/agents', agent, agent), action], { environment, timeoutMs: 120_000 });
  }
  return output;
}

/** Runs keepalived until its dump satisfies `isReady`, and reports that dump and the kernel's state. */
async function underKeepalived(
  name: string,
  dumpFile: string,
  isReady: (dump: string) => boolean,
  state: () => Promise<string>,
): Promise<void> {
  const keepalived = spawn('keepalived', ['--dont-fork', `--use-file=${join(directory, `${name}.conf`)}`], {
    stdio: 'ignore',
  });
  const exited = once(keepalived, 'exit');
  const children = `/run/${dumpFile === 'keepalived' ? 'vrrp' : 'checkers'}.pid`;
  await until('keepalived has started', () => existsSync(children), 60_000);
  const path = `/tmp/${dumpFile}.data`;
  let previous = '';
  const read = async (): Promise<string | undefined> => {
    rmSync(path, { force: true });
    await sleep(200);
    keepalived.kill('SIGUSR1');
    await sleep(500);
    const dump = existsSync(path) ? readFileSync(path, 'utf8') : '';
    // A dump that is still being written has fewer lines than the next.
    const isWhole = dump !== '' && dump.split('\n').length === previous.split('\n').length;
    previous = dump;
    return isWhole && isReady(dump) ? dump : undefined;
  };
  found(`${name} dump`, await until(`keepalived has applied ${name}.conf`, read, 60_000));
  found(`${name} by keepalived`, await state());
  keepalived.kill();
  await exited;
  await run(['ipvsadm', '-C']);
}

await run(['modprobe', '-a', 'ipv6', 'ip_vs', 'veth']);
await run(['ip', '-batch', '-'], {
  input:
    'link add eth0 type veth peer name peer0\nlink set eth0 up\nlink set peer0 up\naddress add 10.0.0.1/16 dev eth0\naddress add fd00::1/64 dev eth0 nodad\n',
});

await underKeepalived('table', 'keepalived_check', () => true, table);
await act('table', 'ipvs', 'start');
found('table by Systole', await table());
await act('table', 'ipvs', 'stop');
found('table after the stop', await table());

await underKeepalived(
  'checks',
  'keepalived_check',
  () => true,
  () => Promise.resolve(''),
);

const servers = spawn(process.execPath, [join(root, 'test/netns/keepalived-differential/servers.ts')], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
await once(servers.stdout, 'data');
await underKeepalived('verdicts', 'keepalived_check', (dump) => !dump.includes('Has run = no'), table);
found(
  'verdicts by Systole',
  (JSON.parse(await act('verdicts', 'ipvs', 'rehearse')) as { table: string[] }).table.join('\n'),
);
servers.kill();

const bare = await routing();
await underKeepalived('vrrp', 'keepalived', (dump) => !/^ {3}State = (?:INIT|BACKUP|FAULT)/mu.test(dump), routing);
await act('vrrp', 'vip', 'start');
found('vrrp by Systole', await routing());
await act('vrrp', 'vip', 'stop');
found('vrrp before the start', bare);
found('vrrp after the stop', await routing());
