/**
 * Shared by the tests that need root: a cluster of three real daemons with fencing, and a client that sends requests
 * continuously.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { AddressWatch } from '../lab/address-watch.ts';
import { Lab, type NodeStatus } from '../lab/cluster.ts';
import { until } from '../lab/command.ts';
import type { Machine } from '../lab/namespaces.ts';
import type { Answer } from '../lab/probe.ts';
import { needs } from '../support/needs.ts';
import { root } from '../support/repository.ts';

/** An optional file that receives all daemon logs, for debugging a failed test. */
const logFile = process.env['LAB_LOG'];

export const address = '10.77.0.100';

/** Why these tests cannot run here, or undefined if they can. */
export const notHere: string | undefined = needs('root', 'nft', 'nsenter').unmet;

export interface TestCluster extends AsyncDisposable {
  readonly lab: Lab;
  readonly watch: AddressWatch;
  /**
   * Waits until the cluster is idle and the resource runs on a node other than `notOn`, and returns that node. `ask` is
   * the node to query.
   */
  runsOn(resource: string, ask?: string, notOn?: string): Promise<string>;
  status(ask?: string): Promise<NodeStatus>;
  /** Starts a client that requests the page every 10 ms. Its results are appended to the returned list. */
  probe(): Promise<readonly Answer[]>;
  /** Boots a machine if it is off. */
  boot(node: string): Promise<void>;
}

export interface ClusterOptions {
  readonly nodes?: readonly string[];
  /** Shell commands that every machine runs at boot, ending in `&&`. */
  readonly prepare?: string;
  /** The `quorum` section of every node's configuration file. */
  readonly quorum?: object;
  /** Further settings for every node's configuration file. */
  readonly settings?: object;
  /** Settings that differ between nodes. */
  readonly settingsOf?: (node: string) => object;
  /** Adds hardware to a machine each time it is powered on. */
  readonly wire?: (machine: Machine, lab: () => Lab) => void;
  /** Additional directories to search for agents. */
  readonly agents?: readonly string[];
  /** The directory of the programs that the nodes run. Defaults to the current build. */
  readonly programs?: string;
  /** Prepares anything that must exist before the daemons start. */
  readonly beforeDaemons?: (lab: Lab) => Promise<void>;
}

/**
 * `configuration` is in the shell's language. `POWER` is replaced with the power switch's socket, and `FOLDER` with the
 * lab's directory.
 */
export async function openCluster(configuration: string, options: ClusterOptions = {}): Promise<TestCluster> {
  const {
    nodes = ['n1', 'n2', 'n3'],
    prepare = '',
    quorum = {},
    settings = {},
    settingsOf = () => ({}),
    agents = [],
    wire,
    programs,
    beforeDaemons,
  } = options;
  const words: string[] = [];
  const watch = new AddressWatch(address);
  const lab: Lab = await Lab.open({
    nodes,
    prepare,
    quorum,
    settings,
    settingsOf,
    ...(programs === undefined ? {} : { programs }),
    // This runs for every boot, whether a test, the power switch or a watchdog caused it.
    wire: async (machine) => {
      watch.watch(machine);
      wire?.(machine, () => lab);
    },
    onText: (node, text) => words.push(`${node}: ${text}`),
    ...(logFile === undefined ? {} : { onLog: (line) => appendFileSync(logFile, `${JSON.stringify(line)}\n`) }),
    agents: [...agents, '/usr/lib/ocf', join(root, 'examples', 'web', 'init.d'), '/etc/init.d'],
  });
  try {
    await beforeDaemons?.(lab);
    await Promise.all(nodes.map((node) => lab.startDaemon(node)));
    await lab.settled(nodes, 180_000);
    const file = await lab.file(
      'cluster.crm',
      configuration.replaceAll('POWER', lab.power.socketPath).replaceAll('FOLDER', lab.folder),
    );
    await lab.systole(nodes[0] ?? '', 'configure', 'load', 'update', file);
  } catch (error) {
    await lab.close();
    throw new Error(`the cluster did not come up; daemons said:\n${words.join('\n')}`, { cause: error });
  }

  const status = async (ask = nodes[0] ?? ''): Promise<NodeStatus> => {
    const answer = await lab.status(ask);
    if (answer === undefined) throw new Error(`${ask} returns no status`);
    return answer;
  };

  return {
    lab,
    watch,
    status,
    runsOn: async (resource, ask = nodes[0] ?? '', notOn?: string) => {
      try {
        return await until(
          `${resource} runs and the cluster is idle`,
          async () => {
            const answer = await lab.status(ask);
            const row = answer?.resources.find((one) => (one.id ?? one.rsc) === resource && one.role === 'Started');
            const node = answer?.transition.state === 'idle' ? row?.nodes[0] : undefined;
            return node === notOn ? undefined : node;
          },
          150_000, // an agent may run several monitors, ten seconds apart, before it allows a promotion
          100,
        );
      } catch (error) {
        const told = lab.log.filter((line) => line['level'] !== 'info').map((line) => `${line.node}: ${line.msg}`);
        throw new Error(`${String(error)}; cluster log:\n${told.slice(-20).join('\n')}`, { cause: error });
      }
    },
    probe: () => startProbe(lab, `http://${address}:8080/`, 10),
    boot: async (node) => {
      if (!lab.machine(node).isOn) await lab.boot(node);
    },
    [Symbol.asyncDispose]: () => lab.close(),
  };
}

/** Starts a client that requests a page every `everyMs`. Its results are appended to the returned list. */
export async function startProbe(
  lab: Lab,
  url: string,
  everyMs: number,
  timeoutMs?: number,
): Promise<readonly Answer[]> {
  const answers: Answer[] = [];
  const times = [everyMs, timeoutMs ?? []].flat().map(String);
  lab.client.start([process.execPath, join(root, 'test', 'lab', 'probe.ts'), url, ...times], (line, stream) => {
    if (stream === 'stdout') answers.push(JSON.parse(line) as Answer);
  });
  await until('the client gets responses', () => answers.some(({ from }) => from !== undefined), 20_000);
  return answers;
}

/** A web server behind a floating address, fenced by the power switch. */
export const web = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=2s timeout=10s
primitive www lsb:www op monitor interval=2s timeout=10s
group web address www
location web-prefers-n1 web 50: n1
rsc_defaults resource-stickiness=100 migration-threshold=3
property fencing-enabled=true
`;
