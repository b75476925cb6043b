/**
 * Only for feature set 16. An upgrade of the package replaces the agents, but does not restart the daemon, which has no route for the
 * records of current copies. This stands in for that route, and writes as that release's agents do: one value at a time.
 */
import process from 'node:process';
import { Client } from '@systole/api';
import { clusterOption, configuredValues, type CopyRecord, copyRecordOf, isEqual, type Json } from '@systole/cib';
import type { CommandContext } from '@systole/compat/call/command-context';
import { runFile } from '@systole/machine/system/run-file';
import { socketTransport } from '@systole/machine/system/socket-transport';

const asJson = (record: CopyRecord): Json => record as object as Json;

async function setValue(node: string | undefined, name: string, value: string | undefined): Promise<void> {
  const owner = node === undefined ? ['-t', 'crm_config', '-s', 'systole-replication'] : ['-N', node, '-l', 'forever'];
  const change = value === undefined ? ['-D'] : ['-v', value];
  await runFile('crm_attribute', [...owner, '-n', name, ...change]);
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
