/**
 * Tests the director's agents on a kernel with IPVS: each ruleset is loaded as written, monitored and removed.
 * `ipvs.test.ts` runs it in a guest and checks the JSON line that it prints for each ruleset.
 */
import { join } from 'node:path';
import { IpvsSocket } from '../../../packages/ra/agents/ipvs/checker/netlink.ts';
import { run, tryRun } from '../../lab/command.ts';
import { root } from '../../support/repository.ts';
import { hostile, rulesets } from './rulesets-list.ts';

const agents = join(root, 'packages', 'ra', 'agents');

async function act(
  agent: string,
  instance: string,
  parameters: Readonly<Record<string, string>>,
  action: string,
): Promise<{ readonly code: number; readonly said: string }> {
  const named = Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value] as const);
  const facts = { OCF_RESOURCE_INSTANCE: instance, OCF_RESKEY_CRM_meta_interval: '10000' };
  const environment = { ...process.env, ...facts, ...Object.fromEntries(named) };
  const { code, stderr } = await tryRun([join(agents, agent, agent), action], { environment });
  // If the program printed nothing, the error text is only Node's "Command failed".
  return { code, said: stderr.startsWith('Command failed') ? '' : stderr.trim() };
}

const found = (what: string, value: unknown): void =>
  void process.stdout.write(`${JSON.stringify({ found: what, value })}\n`);

await run(['mkdir', '-p', '/run/resource-agents']);
// These services belong to another resource, and must not be touched.
await run(['ipvsadm', '-A', '-t', '10.9.9.9:99', '-s', 'rr']);

for (const { name, rules, file } of rulesets) {
  const parameters = file === undefined ? { rules: rules.join('; ') } : { file };
  if (file !== undefined) await run(['sh', '-c', `cat >${file}`], { input: `${rules.join('\n')}\n` });
  const codes: number[] = [];
  const said: string[] = [];
  const take = async (action: string): Promise<void> => {
    const done = await act('ipvs', 'trial', parameters, action);
    codes.push(done.code);
    if (done.said !== '') said.push(`${action}: ${done.said}`);
  };
  for (const action of ['monitor', 'start', 'start', 'monitor']) await take(action);
  const loaded = (await run(['ipvsadm', '-S', '-n'])).split('\n').filter((line) => !/10\.9\.9\.9|^$/u.test(line));
  // Remove one server, or the service, without the agent's knowledge.
  const [last = ''] = loaded.slice(-1);
  const parts = /^-(?<kind>[Aa]) (?<service>(?:-\w|--sctp-service) \S+(?: -6)?)(?: -r (?<server>\S+))?/u.exec(
    last,
  )?.groups;
  await run([
    'sh',
    '-c',
    parts?.['kind'] === 'a'
      ? `ipvsadm -d ${parts['service']} -r ${parts['server']}`
      : `ipvsadm -D ${parts?.['service']}`,
  ]);
  const changed = await act('ipvs', 'trial', parameters, 'monitor');
  for (const action of ['stop', 'stop', 'monitor']) await take(action);
  const left = (await run(['ipvsadm', '-S', '-n'])).trim();
  found(name, { codes, said, loaded: loaded.toSorted(), changed, left });
}

for (const { name, rules } of hostile) {
  const { code, said } = await act('ipvs', 'hostile', { rules }, 'start');
  const left = (await run(['ipvsadm', '-S', '-n'])).trim();
  const stopped = await act('ipvs', 'hostile', { rules }, 'stop');
  found(name, { code, said, left, stopped: stopped.code });
}

// If two resources define the same service, the second is refused, and stopping it does not affect the first.
const shared = { rules: '-A -t 10.0.0.100:80 -s rr' };
const shares: unknown[] = [(await act('ipvs', 'one', shared, 'start')).code, await act('ipvs', 'two', shared, 'start')];
shares.push((await act('ipvs', 'two', shared, 'stop')).code, (await act('ipvs', 'one', shared, 'monitor')).code);
shares.push((await act('ipvs', 'one', shared, 'stop')).code);
found('shared service', shares);

// Change the ruleset while the resource runs: retained entries are edited in place, and the others are added or
// removed.
const before = { rules: '-A -t 10.0.0.100:80 -s wlc; -a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 1; -A -f 7 -s rr' };
const after = {
  rules:
    '-A -t 10.0.0.100:80 -s rr; -a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 5; -a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 1',
};
const reloaded: unknown[] = [(await act('ipvs', 'changed', before, 'start')).code];
for (const action of ['reload-agent', 'monitor']) reloaded.push(await act('ipvs', 'changed', after, action));
reloaded.push((await run(['ipvsadm', '-S', '-n'])).trim().split('\n').toSorted());
reloaded.push((await act('ipvs', 'changed', { rules: 'nonsense' }, 'reload-agent')).code);
for (const action of ['monitor', 'stop']) reloaded.push((await act('ipvs', 'changed', after, action)).code);
found('reload', reloaded);

// Lines that ipvsadm refuses, or even exits at, leave the others in service. The kernel spells the last service differently.
const partial = {
  rules:
    '-A -t 10.0.0.100:0 -s rr; -A -t 10.0.0.100:80 -s fastest; -A -t [fd00:0:0::0100]:80 -s rr; -a -t [fd00::100]:80 -r [fd00::11]:8080 -g',
};
const degraded: unknown[] = [];
for (const action of ['start', 'monitor']) degraded.push(await act('ipvs', 'partial', partial, action));
degraded.push(
  (await run(['ipvsadm', '-S', '-n'])).match(/.*fd00.*/gu),
  (await act('ipvs', 'partial', partial, 'stop')).code,
);
found('refused lines', degraded);

// Draining: by parameter, applied by a reload, and visible in the report. The ruleset has no health checks.
const pool = {
  rules:
    '-A -t 10.0.0.100:80 -s rr; -a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 2; -a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 3',
};
const invalid = { ...pool, drain: '10.0.0.12;notify' };
const reportOf = async (): Promise<unknown> =>
  JSON.parse(
    await run([join(agents, 'ipvs', 'ipvs'), 'report'], {
      environment: { ...process.env, OCF_RESOURCE_INSTANCE: 'pool' },
    }),
  );
const draining: unknown[] = [
  (await act('ipvs', 'pool', pool, 'start')).code,
  (await act('ipvs', 'pool', invalid, 'validate-all')).code,
];
for (const parameters of [{ ...pool, drain: '10.0.0.12' }, invalid]) {
  for (const action of ['reload-agent', 'monitor']) draining.push((await act('ipvs', 'pool', parameters, action)).code);
  draining.push(await reportOf());
}
for (const action of ['stop', 'report']) draining.push((await act('ipvs', 'pool', pool, action)).code);
found('drain', draining);

// Connection sync: start both daemons or one, repeat the start, and stop them.
const sync = { interface: 'lo', syncid: '7', ttl: '2' };
const steps: unknown[] = [];
for (const action of ['monitor', 'start', 'start', 'monitor'])
  steps.push((await act('ipvs-sync', 'sync', sync, action)).code);
steps.push((await run(['ipvsadm', '-L', '--daemon'])).trim().split('\n').toSorted());
await run(['ipvsadm', '--stop-daemon', 'backup']);
steps.push((await act('ipvs-sync', 'sync', sync, 'monitor')).said);
for (const action of ['stop', 'stop', 'monitor']) steps.push((await act('ipvs-sync', 'sync', sync, action)).code);
found('connection sync', steps);

// Netlink must have the same effect as ipvsadm. The commands exceed one batch, and the last three are left to ipvsadm.
const services = ['-t 10.0.0.1:80', '-u [fd00::1]:53', '--sctp-service 10.0.0.1:9', '-f 70000', '-f 7 -6'];
const commands = [
  ...Array.from({ length: 70 }, (_, index) => `-a -t 10.0.0.1:80 -r 10.1.0.${index + 1}:8080 -m -w ${index * 900}`),
  '-e -t 10.0.0.1:80 -r 10.1.0.2:8080 -m -w 0',
  '-d -t 10.0.0.1:80 -r 10.1.0.3:8080',
  '-a -t 10.0.0.1:80 -r [fd00::2]:80 -i -w 2',
  '-a -u [fd00::1]:53 -r [fd00:0:0:1:2:3:4:5]:5353 -g -w 3',
  '-a -u [fd00::1]:53 -r [fd00::a:b]:5353 -m',
  '-a --sctp-service 10.0.0.1:9 -r 10.1.0.1',
  '-a -f 70000 -r 10.1.0.1 -i -w 4',
  '-a -f 70000 -r 10.1.0.2:80 -g -w 4',
  '-d -f 70000 -r 10.1.0.2:80',
  '-a -f 7 -6 -r [fd00::3]:0 -g -w 5',
  '-d -t 10.0.0.1:80 -r 10.1.0.99:80',
  '-a -t 10.0.0.1:80 -r 10.1.0.100:80 -g -w 1 -x 50',
  '-d -t 10.0.0.1:80 -r 10.1.0.4:8080',
];
async function tableAfter(apply: () => readonly string[]): Promise<readonly string[]> {
  await run(['ipvsadm', '-R'], { input: `-C\n${services.map((name) => `-A ${name} -s rr\n`).join('')}` });
  await tryRun(['ipvsadm', '-R'], { input: `${apply().join('\n')}\n` });
  return (await run(['ipvsadm', '-S', '-n'])).trim().split('\n').toSorted();
}
const socket = await IpvsSocket.open();
let left: readonly string[] = commands;
found('table by netlink', await tableAfter(() => (left = socket?.apply(commands) ?? commands)));
found('table by ipvsadm', await tableAfter(() => commands));
found('left to ipvsadm', left);
found('end', true);
