/** Queries and controls the running Pacemaker on this machine through its own tools. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cib, clusterOption } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { type RunFailure, runFile } from '@systole/machine/system/run-file';
import { readCibXml } from '../../shell/cib-xml.ts';
import { type Adoption, adoptionOf, stateName } from '@systole/takeover/adoption';
import type { OldCluster } from '@systole/takeover/steps';
import { environment } from './machine.ts';

/** Timeout for Pacemaker to write restored attributes to its CIB, which it does asynchronously. */
const writtenMs = 20_000;

/** Runs a Pacemaker tool and returns its output. @throws SystoleError with the last line of its standard error. */
const pacemakers = (program: string, ...args: readonly string[]): Promise<string> =>
  runFile(program, args, { env: environment, timeout: 30_000 }).then(
    ({ stdout }) => stdout,
    (error: RunFailure) => {
      const last = error.stderr?.trim().split('\n').at(-1) || error.message;
      throw new SystoleError('failed', `${program}: ${last}`, { cause: error });
    },
  );

async function oldCib(): Promise<Cib> {
  return readCibXml(await pacemakers('cibadmin', '--query'), "Pacemaker's CIB").cib;
}

export const freezeOld = async (isOn: boolean): Promise<void> => {
  const words = ['--type', 'crm_config', '--name', 'maintenance-mode', '--update', String(isOn)];
  await pacemakers('crm_attribute', ...words);
};

/**
 * Returns Pacemaker's state. @throws SystoleError if it does not respond, for example during startup.
 *
 * @param members The nodes on which Pacemaker is running.
 */
export async function inspectOldCluster(members: readonly string[]): Promise<OldCluster> {
  const [cib, dc] = await Promise.all([oldCib(), pacemakers('crmadmin', '--quiet', '--dc_lookup')]);
  // Query this last: a DC that is idle after all nodes have joined has finished probing them.
  const state = await pacemakers('crmadmin', '--quiet', '--status', dc.trim().split(/\s+/).at(-1) ?? '');
  const waitsFor = openWork(cib, members) ?? (state.includes('S_IDLE') ? undefined : 'its controller is busy');
  return { isInMaintenance: isInMaintenance(cib), ...(waitsFor === undefined ? {} : { waitsFor }) };
}

/** Whether a Pacemaker controller is running on any node that the local Corosync can reach. */
export async function hasController(): Promise<boolean> {
  return /^crmd\b/m.test(await pacemakers('corosync-cpgtool', '-n'));
}

const isInMaintenance = ({ configuration }: Cib): boolean => clusterOption(configuration, 'maintenance-mode');

function openWork(cib: Cib, members: readonly string[]): string | undefined {
  const joined = joinedStates(cib);
  const missing = members.filter((name) => !joined.some((state) => stateName(state) === name));
  if (missing.length > 0) return `waiting for ${missing.join(', ')} to join the Pacemaker cluster`;
  for (const state of joined) {
    for (const { id, operations } of state.history) {
      const pending = operations.find((one) => one.status === -1);
      if (pending !== undefined) return `${pending.operation} of ${id} on ${stateName(state)} is still in progress`;
    }
  }
  return undefined;
}

/** The `crmd` attribute of a joined node is `online` or, in later Pacemaker releases, a timestamp. */
const joinedStates = ({ status }: Cib): Cib['status']['nodes'] =>
  status.nodes.filter(({ controller = '0', join }) => !/^(?:false|0|offline)$/.test(controller) && join === 'member');

/**
 * Restores node attributes and tickets in Pacemaker. Attributes that agents have set since Pacemaker started are newer
 * and are kept.
 */
export async function restoreOld({ attributes, tickets }: Adoption): Promise<void> {
  const cib = await oldCib();
  const now = adoptionOf(cib);
  // Transient attributes can only be set for current members.
  const members = new Set(joinedStates(cib).map(stateName));
  const missing = [...attributes].flatMap(([node, values]) =>
    Object.entries(values)
      .filter(([name]) => members.has(node) && now.attributes.get(node)?.[name] === undefined)
      .map(([name, value]) => ({ node, name, value })),
  );
  for (const { node, name, value } of missing) {
    const words = ['--node', node, '--name', name, '--update', value, '--lifetime', 'reboot'];
    await pacemakers('crm_attribute', ...words);
  }
  for (const { id, isGranted, isStandby } of tickets) {
    if (isGranted === true && now.tickets.find((ticket) => ticket.id === id)?.isGranted !== true)
      await pacemakers('crm_ticket', '--ticket', id, '--grant', '--force');
    if (isStandby === true) await pacemakers('crm_ticket', '--ticket', id, '--standby');
  }
  // Wait until the attributes reach the CIB. Scheduling without them would demote running instances.
  for (let left = writtenMs; ; left -= 200) {
    const written = adoptionOf(await oldCib()).attributes;
    const open = missing.find(({ node, name }) => written.get(node)?.[name] === undefined);
    if (open === undefined) return;
    if (left <= 0)
      throw new SystoleError('timedOut', `Pacemaker did not store the attribute ${open.name} of ${open.node}`);
    await sleep(200);
  }
}
