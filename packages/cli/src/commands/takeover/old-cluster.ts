/** Pacemaker on this machine, while it runs: asked and told by its own tools. */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cib, clusterOption } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { readCibXml } from '../../shell/cib-xml.ts';
import { type Adoption, adoptionOf, stateName } from '@systole/takeover/adoption';
import type { OldCluster } from '@systole/takeover/steps';
import { environment } from './machine.ts';

/** Pacemaker writes attributes as they come. */
const writtenMs = 20_000;

/** One of its tools; what it prints. @throws SystoleError with its last line. */
function pacemakers(program: string, ...args: readonly string[]): Promise<string> {
  const options = { env: environment, timeout: 30_000, maxBuffer: 256 * 1024 * 1024 };
  return new Promise((resolve, reject) => {
    execFile(program, args, options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const last = stderr.trim().split('\n').at(-1) || error.message;
      reject(new SystoleError('failed', `${program}: ${last}`, { cause: error }));
    });
  });
}

async function oldCib(): Promise<Cib> {
  return readCibXml(await pacemakers('cibadmin', '--query'), "Pacemaker's CIB").cib;
}

export const freezeOld = async (isOn: boolean): Promise<void> => {
  const words = ['--type', 'crm_config', '--name', 'maintenance-mode', '--update', String(isOn)];
  await pacemakers('crm_attribute', ...words);
};

/** `members`: machines where it runs. Undefined where it does not answer, as at its start. */
export async function lookAtOld(members: readonly string[]): Promise<OldCluster | undefined> {
  try {
    const [cib, dc] = await Promise.all([oldCib(), pacemakers('crmadmin', '--quiet', '--dc_lookup')]);
    // Asked last: idle after all have joined, it has looked what runs on them.
    const state = await pacemakers('crmadmin', '--quiet', '--status', dc.trim().split(/\s+/).at(-1) ?? '');
    const waitsFor = openWork(cib, members) ?? (state.includes('S_IDLE') ? undefined : 'its controller is at work');
    return { isInMaintenance: isInMaintenance(cib), ...(waitsFor === undefined ? {} : { waitsFor }) };
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

/** Whether Pacemaker's controller runs on any machine that this one's Corosync reaches. */
export async function hasController(): Promise<boolean> {
  return /^crmd\b/m.test(await pacemakers('corosync-cpgtool', '-n'));
}

const isInMaintenance = ({ configuration }: Cib): boolean => clusterOption(configuration, 'maintenance-mode');

function openWork(cib: Cib, members: readonly string[]): string | undefined {
  const joined = joinedStates(cib);
  const missing = members.filter((name) => !joined.some((state) => stateName(state) === name));
  if (missing.length > 0) return `${missing.join(', ')} has not joined Pacemaker's cluster yet`;
  for (const state of joined) {
    const pending = state.history.find(({ operations }) => operations.some((one) => one.status === -1));
    if (pending !== undefined) {
      const operation = pending.operations.find((one) => one.status === -1)?.operation ?? 'an operation';
      return `${operation} of ${pending.id} on ${stateName(state)} has not ended`;
    }
  }
  return undefined;
}

/** `crmd` is `online` or, in later releases, the time since when. */
const joinedStates = ({ status }: Cib): Cib['status']['nodes'] =>
  status.nodes.filter(({ controller = '0', join }) => !/^(?:false|0|offline)$/.test(controller) && join === 'member');

/** What agents have said since its start is newer, and stays. */
export async function restoreOld({ attributes, tickets }: Adoption): Promise<void> {
  const cib = await oldCib();
  const now = adoptionOf(cib);
  // What is known of a node lasts until it leaves.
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
  // They reach the CIB a moment later. A decision without them would demote what runs.
  for (let left = writtenMs; ; left -= 200) {
    const written = adoptionOf(await oldCib()).attributes;
    const open = missing.find(({ node, name }) => written.get(node)?.[name] === undefined);
    if (open === undefined) return;
    if (left <= 0)
      throw new SystoleError('timedOut', `Pacemaker did not take the attribute ${open.name} of ${open.node}`);
    await sleep(200);
  }
}
