/**
 * Finds out what resources would do on this machine without keepalived, and changes nothing. The agents themselves do the work:
 * routes and IPVS rules are installed in a new network namespace, and checks run with keepalived's processes hidden.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RehearsedResource } from '@systole/api';
import { type Cib, isBundled, policyInput, traitsOf } from '@systole/cib';
import {
  describeRoute,
  describeRule,
  families,
  type Interface,
  listOf,
  parseList,
} from '@systole/machine/system/network-state';
import { runFile } from '@systole/machine/system/run-file';
import { parametersOn, readClusterState } from '@systole/pe';
import { type AgentPlaces, baseEnvironment, exitReason } from '@systole/ra';
import { processesAboutKeepalived } from './keepalived-process.ts';

/** Long enough for thousands of real servers that do not respond. */
const timeoutMs = 150_000;
const outputBytesMax = 64 * 1024 * 1024;

export interface Site {
  readonly cib: Cib;
  readonly node: string;
  readonly places: AgentPlaces;
}

type Environment = Readonly<Record<string, string>>;
type Outcome = Omit<RehearsedResource, 'id'>;

/** `ids` are primitives of the cluster's configuration. Never rejects. */
export async function rehearse(
  ids: readonly string[],
  { cib, node, places }: Site,
): Promise<readonly RehearsedResource[]> {
  const state = readClusterState(policyInput(cib, 'recorded'), { now: Date.now(), timeZone: 'UTC' });
  return await Promise.all(
    ids.map(async (id): Promise<RehearsedResource> => {
      const instance = state.instances.find(({ configId }) => configId === id);
      if (instance?.kind !== 'primitive' || !isBundled(instance.agent))
        return { id, problem: 'it is not in the configuration on this node' };
      const { type } = instance.agent;
      const { feature } = traitsOf(instance.agent);
      const parameters = [...parametersOn(state, instance, state.nodeByName.get(node.toLowerCase()))];
      const environment = {
        ...baseEnvironment(places),
        ...Object.fromEntries(parameters.map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
        OCF_RESOURCE_INSTANCE: id,
      };
      const agent = join(places.own, type, type);
      try {
        if (feature === 'address') return { id, ...(await installRoutes(agent, environment)) };
        if (feature === 'node-check')
          return { id, verdict: await askAgent<NonNullable<Outcome['verdict']>>(agent, environment) };
        return feature === 'load-balancer' ? { id, ...(await askAgent<Outcome>(agent, environment)) } : { id };
      } catch (error) {
        const { stderr = '', message } = error as Error & { readonly stderr?: string };
        return { id, problem: exitReason(stderr) ?? (stderr.trim() || message) };
      }
    }),
  );
}

async function run([program = '', ...args]: readonly string[], env: Environment, input = ''): Promise<string> {
  const running = runFile(program, args, { env, timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: outputBytesMax });
  running.child.stdin?.on('error', () => undefined).end(input); // the exit status is more informative
  return (await running).stdout;
}

const hideProcesses = `
for pid in $HIDDEN; do mount -t tmpfs none "/proc/$pid" 2>/dev/null; done
[ ! -e /run/keepalived.pid ] || mount --bind /dev/null /run/keepalived.pid
exec "$0" rehearse`;

/** Runs the agent's `rehearse` action. Without the privilege to hide keepalived, only the repetition after its stop is exact. */
async function askAgent<Answer>(agent: string, environment: Environment): Promise<Answer> {
  const canHide = await run(['unshare', '--mount', 'true'], environment).then(
    () => true,
    () => false,
  );
  const hidden = { ...environment, HIDDEN: processesAboutKeepalived().join(' ') };
  const command = canHide ? ['unshare', '--mount', 'sh', '-c', hideProcesses, agent] : [agent, 'rehearse'];
  return JSON.parse(await run(command, hidden)) as Answer;
}

/** Marks the host's own routes in the copy of its network. */
const copiedProtocol = 250;

/** The commands that give a new namespace this machine's interfaces, addresses and directly connected networks. */
async function copyOfNetwork(mentioned: string): Promise<readonly string[]> {
  const interfaces = (await listOf<Interface>('address')).filter(
    ({ ifname, addr_info: list }) => mentioned.includes(ifname) || list.some(({ scope }) => scope !== 'link'),
  );
  type Route = Partial<Record<'dst' | 'dev' | 'table' | 'protocol', string>>;
  const direct = (
    await listOf<Route>('-4', 'route', 'show', 'table', 'all', 'scope', 'link', 'type', 'unicast')
  ).filter(({ protocol = '' }) => !['kernel', 'keepalived', '18'].includes(protocol));
  return [
    ...interfaces.flatMap(({ ifname, addr_info: list }, index) => [
      // A kernel may lack either type. The second command fails if the first has succeeded.
      `link add name ${ifname} type dummy`,
      `link add name ${ifname} type veth peer name rehearsal${index}`,
      `link set dev rehearsal${index} up`,
      `link set dev ${ifname} up`,
      ...list.map(
        ({ local, prefixlen }) =>
          `address add ${local}/${prefixlen} dev ${ifname}${local.includes(':') ? ' nodad' : ''}`,
      ),
    ]),
    ...direct.map(
      ({ dst, dev, table = 'main' }) => `route add ${dst} dev ${dev} table ${table} proto ${copiedProtocol}`,
    ),
  ];
}

/** Each command has its own process, because `ip -batch` exits at some errors. */
const startInCopy = `
mount -t sysfs sysfs /sys || exit
set -f
while read -r command; do ip $command 2>/dev/null; done
"$0" start >&2 || exit
for family; do
  echo "$(ip -json $family route show table all proto boot)"
  echo "$(ip -json $family rule 2>/dev/null)"
done`;

/** The priorities of the rules that every namespace has. */
const defaultRules: ReadonlySet<unknown> = new Set([0, 32_766, 32_767]);

async function installRoutes(agent: string, environment: Environment): Promise<Outcome> {
  const { OCF_RESKEY_routes: wantedRoutes = '', OCF_RESKEY_rules: wantedRules = '' } = environment;
  if (wantedRoutes + wantedRules === '') return {};
  const { OCF_RESKEY_nic: nic, OCF_RESKEY_additional_ips: others } = environment;
  const network = await copyOfNetwork([wantedRoutes, nic, others].join(' '));
  const directory = await mkdtemp(join(tmpdir(), 'systole-rehearsal-'));
  try {
    const silent = {
      ...environment,
      HA_RSCTMP: directory,
      SYSTOLE_ANNOUNCEMENTS: directory,
      OCF_RESKEY_arp_count: '0',
      OCF_RESKEY_arp_refresh: '0',
      OCF_RESKEY_check_duplicates: 'never',
    };
    const command = ['unshare', '--net', '--mount', 'sh', '-c', startInCopy, agent, ...families()];
    const lines = (await run(command, silent, network.map((line) => `${line}\n`).join(''))).split('\n');
    return {
      routes: families().flatMap((family, index) =>
        parseList(lines[2 * index]).map((one) => describeRoute(one, family)),
      ),
      rules: families().flatMap((family, index) =>
        parseList(lines[2 * index + 1]).flatMap((one) =>
          defaultRules.has(one['priority']) ? [] : describeRule(one, family),
        ),
      ),
    };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
