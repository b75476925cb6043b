/** Manages the lab's directors with Systole, using `examples/lvs-pair` unchanged. */
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import { Lab, type LogLine } from './cluster.ts';
import { type Manager, type Method, type Wiring } from './director-pair.ts';
import { example } from './example.ts';

/**
 * With direct routing and tunnels the real servers are members too, so that an agent can configure the address on them.
 * A quorum-only node makes the number of votes odd.
 */
const members: Readonly<Record<Method, readonly string[]>> = {
  dr: ['lb1', 'lb2', 'web1', 'web2', 'web3'],
  tun: ['lb1', 'lb2', 'web1', 'web2', 'vote'],
  nat: ['lb1', 'lb2', 'vote'],
};

/** Without fencing, the real servers are not members. The third node only runs the shell. */
export const membersOf = (method: Method, { isUnfenced }: SystoleOptions): readonly string[] =>
  members[isUnfenced === true ? 'nat' : method];

export interface SystoleOptions {
  /** Uses `unfenced.crm`, which is for direct routing. */
  readonly isUnfenced?: boolean;
  readonly timing?: object;
  /** The directory of the programs. Defaults to the checkout. */
  readonly programs?: string;
  readonly onLog?: (line: LogLine) => void;
}

export async function bySystole(method: Method, wiring: Wiring, options: SystoleOptions = {}): Promise<Manager> {
  const { timing, programs, onLog } = options;
  const nodes = membersOf(method, options);
  const words: string[] = [];
  // Node.js takes seconds to start on the directors' kernel, so the shell runs on another node.
  const asked = nodes.at(-1) ?? '';
  const lab = await Lab.open({
    nodes,
    build: (node, of) => wiring.build(node, of),
    wire: (machine) => wiring.wire(machine),
    onText: (node, text) => words.push(`${node}: ${text}`),
    ...(timing === undefined ? {} : { timing }),
    ...(programs === undefined ? {} : { programs }),
    ...(onLog === undefined ? {} : { onLog }),
  });
  try {
    await Promise.all(nodes.map((node) => lab.startDaemon(node)));
    await lab.settled([asked, ...nodes], 120_000);
    if (asked === 'vote') await lab.systole(asked, 'node', 'standby', asked);
    const file =
      options.isUnfenced === true
        ? join(root, 'examples', 'lvs-pair', 'unfenced.crm')
        : await lab.file(
            'pair.crm',
            (await example(`lvs-pair/${method}.crm`)).replaceAll('POWER', lab.power.socketPath),
          );
    await lab.systole(asked, 'configure', 'load', 'update', file);
  } catch (error) {
    await lab.close();
    throw new Error(`the cluster did not start; daemon output:\n${words.join('\n')}`, { cause: error });
  }

  return {
    lab,
    active: () =>
      lab.until(
        'the address is on a director and the cluster idle',
        async () => {
          const status = await lab.status(asked);
          const row = status?.resources.find((one) => (one.id ?? one.rsc) === 'address' && one.role === 'Started');
          return status?.transition.state === 'idle' ? row?.nodes[0] : undefined;
        },
        120_000,
        100,
      ),
    standby: async (node) => void (await lab.systole(asked, 'node', 'standby', node)),
    online: async (node) => void (await lab.systole(asked, 'node', 'online', node)),
    boot: async (node) => {
      if (!lab.machine(node).isOn) await lab.boot(node);
      await lab.settled([asked, ...nodes], 120_000);
    },
    [Symbol.asyncDispose]: () => lab.close(),
  };
}
