/** Manages the lab's directors with Systole, using `examples/lvs-pair`. */
import { join } from 'node:path';
import { read } from '../support/repository.ts';
import { startArbiter } from './arbiter.ts';
import { Lab } from './cluster.ts';
import { run } from './command.ts';
import { directors, farmOf, type Manager, type Method, type Wiring } from './director-pair.ts';
import { example } from './example.ts';
import { ManagementBoards } from './management-boards.ts';
import { Machine } from './namespaces.ts';
import { labPrograms } from './programs.ts';

export interface SystoleOptions {
  /**
   * - `ipmi`: the example as published, with one simulated BMC per node.
   * - `none`: `unfenced.crm` as published. Only for direct routing.
   * - `switch` (the default): the lab's power switch replaces the fence devices, which is faster.
   */
  readonly fencing?: 'ipmi' | 'none' | 'switch';
  /** Systole's `timing` settings. Defaults to the `lan` profile. */
  readonly timing?: object;
  /** The directory of Systole's programs. Defaults to the checkout. */
  readonly programs?: string;
}

/**
 * With direct routing and tunnels the real servers are members too, so that an agent can configure the address on them.
 * With the power switch, a quorum-only node makes the number of votes odd.
 */
export function membersOf(method: Method, { fencing = 'switch' }: SystoleOptions): readonly string[] {
  if (fencing === 'none') return directors;
  const members = [...directors, ...(method === 'nat' ? [] : farmOf(method))];
  return fencing === 'switch' && members.length % 2 === 0 ? [...members, 'vote'] : members;
}

const arbiterAddress = '10.77.0.240';
/** A BMC reports "on" after this long, as a real one does. */
const powerOnDelayS = 3;

async function configurationOf(lab: Lab, method: Method, fencing: SystoleOptions['fencing']): Promise<string> {
  if (fencing === 'none') return read('examples/lvs-pair/unfenced.crm');
  if (fencing === 'ipmi') return read(`examples/lvs-pair/${method}.crm`).replaceAll('10.77.2.', '10.77.0.20');
  return (await example(`lvs-pair/${method}.crm`)).replaceAll('POWER', lab.power.socketPath);
}

export async function bySystole(method: Method, wiring: Wiring, options: SystoleOptions = {}): Promise<Manager> {
  const { fencing, timing, programs } = options;
  const nodes = membersOf(method, options);
  const hasArbiter = fencing === 'ipmi' && nodes.length === 2;
  const words: string[] = [];
  const lab = await Lab.open({
    nodes,
    build: (node, of) => wiring.build(node, of),
    wire: (machine) => wiring.wire(machine),
    onText: (node, text) => words.push(`${node}: ${text}`),
    quorum: hasArbiter ? { device: { arbiter: [arbiterAddress] } } : fencing === 'none' ? { two_node: true } : {},
    ...(timing === undefined ? {} : { timing }),
    ...(programs === undefined ? {} : { programs }),
  });
  const cleanup = new AsyncDisposableStack();
  cleanup.defer(() => lab.close());
  const asked = (except?: string): string => nodes.findLast((node) => node !== except && lab.machine(node).isOn) ?? '';
  // Node.js takes seconds to start on the directors' kernel, so the shell runs on the host.
  const shell = join(programs ?? labPrograms(), 'systole');
  const systole = (node: string, ...command: readonly string[]): Promise<string> =>
    run([shell, '--socket', lab.machine(node).apiSocket, ...command], { timeoutMs: 120_000 });
  const boards = new ManagementBoards(lab);
  try {
    if (fencing === 'ipmi') {
      cleanup.defer(() => boards.close());
      await boards.open();
    }
    if (hasArbiter) {
      const arbiter = cleanup.adopt(new Machine('arbiter'), (machine) => machine.powerOff());
      await startArbiter(lab, arbiter, arbiterAddress);
    }
    await Promise.all(nodes.map((node) => lab.startDaemon(node)));
    await lab.settled([asked(), ...nodes], 120_000);
    if (asked() === 'vote') await systole('vote', 'node', 'standby', 'vote');
    const file = await lab.file('pair.crm', await configurationOf(lab, method, fencing));
    await systole(asked(), 'configure', 'load', 'update', file);
    if (fencing === 'ipmi') for (const node of nodes) await boards.delayPowerOn(node, powerOnDelayS);
  } catch (error) {
    await cleanup.disposeAsync();
    throw new Error(`the cluster did not start; daemon output:\n${words.join('\n')}`, { cause: error });
  }

  return {
    lab,
    active: () =>
      lab.until(
        'the address is on a director and the cluster idle',
        async () => {
          const status = await lab.status(asked());
          const row = status?.resources.find((one) => (one.id ?? one.rsc) === 'address' && one.role === 'Started');
          return status?.transition.state === 'idle' ? row?.nodes[0] : undefined;
        },
        120_000,
        200,
      ),
    standby: async (node) => void (await systole(asked(node), 'node', 'standby', node)),
    online: async (node) => void (await systole(asked(node), 'node', 'online', node)),
    boot: async (node) => {
      if (fencing !== 'ipmi' && !lab.machine(node).isOn) await lab.boot(node);
      await lab.settled([asked(node), ...nodes], 120_000);
    },
    [Symbol.asyncDispose]: () => cleanup.disposeAsync(),
  };
}
