/**
 * Only for feature set 16. An upgrade of the package replaces the agents, but does not restart the daemon, which has no route for the
 * records of current copies. This stands in for that route, and writes as that release's agents do: one value at a time.
 */
import process from 'node:process';
import { Client } from '@systole/api';
import {
  type Cib,
  claimIdOf,
  clusterOption,
  configuredValues,
  type CopyRecord,
  copyRecordOf,
  escapeXml,
  isEqual,
  type Json,
  soleCopyId,
  soleCopyIn,
  volumeOfRecordKey,
  volumesOf,
} from '@systole/cib';
import type { CommandContext } from '@systole/compat/call/command-context';
import { runFile } from '@systole/machine/system/run-file';
import { socketTransport } from '@systole/machine/system/socket-transport';

const asJson = (record: CopyRecord): Json => record as object as Json;

async function setValue(node: string | undefined, name: string, value: string | undefined): Promise<void> {
  const owner = node === undefined ? ['-t', 'crm_config', '-s', 'systole-replication'] : ['-N', node, '-l', 'forever'];
  const change = value === undefined ? ['-D'] : ['-v', value];
  await runFile('crm_attribute', [...owner, '-n', name, ...change]);
}

/** Each call is conditional on the former record. The daemon accepts it only from an agent, which the instance identifies. */
async function setSoleCopy(
  { configuration }: Cib,
  name: string,
  expected: CopyRecord,
  record: CopyRecord,
): Promise<void> {
  const [id, before, after] = [soleCopyId(name), soleCopyIn(expected), soleCopyIn(record)];
  const cibadmin = async (...args: readonly string[]): Promise<void> =>
    void (await runFile('cibadmin', args, { env: { ...process.env, OCF_RESOURCE_INSTANCE: id } }));
  const path =
    before && `//rsc_location[@id='${id}']/rule[@id='${claimIdOf(name, before)}'][expression[@value='${before.node}']]`;
  if (after === undefined) return path === undefined ? undefined : await cibadmin('--delete', '--xpath', `${path}/..`);
  const clone = volumesOf(configuration).find((one) => one.name === name)?.clone;
  if (clone === undefined) throw new Error(`there is no volume ${name}`);
  const witness = after.witness === undefined ? '' : `-at-${after.witness}`;
  const rule =
    `<rule id="${claimIdOf(name, after)}" role="Promoted" score="-INFINITY">` +
    `<expression id="${id}-node${witness}" attribute="#uname" operation="ne" value="${escapeXml(after.node)}"/></rule>`;
  if (path !== undefined) return await cibadmin('--replace', '--xpath', path, '--xml-text', rule);
  await cibadmin(
    '--create',
    '--scope',
    'constraints',
    '--xml-text',
    `<rsc_location id="${id}" rsc="${clone}">${rule}</rsc_location>`,
  );
}

export async function previousDaemon(): Promise<Pick<CommandContext, 'cib' | 'copies'>> {
  const client = new Client(socketTransport(process.env['SYSTOLE_SOCKET'] || '/run/systole/systole.sock'));
  let cib = await client.cib();
  const unbound = async (): Promise<readonly string[]> => {
    const { quorum, nodes } = await client.status();
    if (quorum.isTwoNode !== true && clusterOption(cib.configuration, 'no-quorum-policy') !== 'ignore') return [];
    return nodes.flatMap(({ name, state, unclean }) => (state === 'pending' || unclean === true ? [name] : []));
  };
  const write = async (resource: string, expected: CopyRecord, record: CopyRecord): Promise<void> => {
    const volume = volumeOfRecordKey(resource);
    if (volume !== undefined) return await setSoleCopy(cib, volume, expected, record);
    const before = configuredValues(cib.configuration, resource, expected);
    const changed = configuredValues(cib.configuration, resource, record).filter(
      ({ value }, index) => value !== before[index]?.value,
    );
    for (const { node, name, value } of changed) await setValue(node, name, value);
    // The tool would skip an unchanged value, which would confirm nothing.
    if (changed.length === 0)
      await setValue(cib.configuration.nodes[0]?.name, `${resource}-alone-since`, new Date().toISOString());
  };
  return {
    cib,
    async copies({ resource, replace }) {
      const hasConflict =
        replace !== undefined && !isEqual(asJson(copyRecordOf(cib, resource)), asJson(replace.expected));
      if (replace !== undefined && !hasConflict) {
        await write(resource, replace.expected, replace.record);
        cib = await client.cib();
      }
      const value = { record: copyRecordOf(cib, resource), unbound: await unbound() };
      return { ok: true, value: { ...value, ...(hasConflict && { hasConflict }) } };
    },
  };
}
