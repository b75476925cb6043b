/** The options of `postgresql setup` that describe a new pair. For an existing one, they must be true already. */
import { parseBoolean } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { readValue } from '@systole/language/model/values';
import type { Item } from '@systole/language/model/items';
import type { Pair } from './pair.ts';
import { idsFor, type SetupOptions } from './resources.ts';

export const addressOf = (draft: Draft, ip: string | undefined): Item | undefined =>
  draft.items.find(
    (item) =>
      item.kind === 'primitive' && item.value.agent?.class !== 'stonith' && readValue(item, 'parameters', 'ip') === ip,
  );

/** The options that create the same pair again. */
function optionsOf(server: Item, clone: string, address: Item | undefined): readonly string[] {
  const parameter = (name: string): string => readValue(server, 'parameters', name) ?? '';
  const [prefix, nic] = ['cidr_netmask', 'nic'].map((name) => address && readValue(address, 'parameters', name));
  return [
    ['--ip', parameter('master_ip') + (prefix === undefined ? '' : `/${prefix}`)],
    nic === undefined ? [] : ['--nic', nic],
    clone === idsFor({})[0] ? [] : ['--name', clone],
    parseBoolean(parameter('strict_sync')) === true ? '--strict' : [],
    parseBoolean(parameter('require_tls')) === false ? '--no-tls' : [],
  ].flat();
}

const shellWords = (words: readonly string[]): string => words.map((word) => sh`${word}`).join(' ');

function howToMove(draft: Draft, resource: string, node: string): string {
  const server = draft.need(resource);
  const clone = draft.containerOf(resource)?.id ?? resource;
  const address = addressOf(draft, readValue(server, 'parameters', 'master_ip'));
  return [
    'To replace a lost machine under the same name, which causes no outage, see "systole help cluster replace".',
    `To use ${node} instead, create the pair again. This keeps the data, and restarts the database:`,
    sh`  systole --wait service stop ${clone}`,
    `  systole --wait configure delete ${shellWords([clone, resource, address?.id ?? []].flat())}`,
    `  systole postgresql setup ${shellWords([...optionsOf(server, clone, address), '--standby', node])}`,
  ].join('\n');
}

/** @param standby The node that is not the primary, if the roles matter. @throws SystoleError if an option would have no effect. */
export function refuseOtherOptions(draft: Draft, pair: Pair, standby: string | undefined, options: SetupOptions): void {
  const { primitive, clone, self, peer } = pair;
  const refusal = (text: string): SystoleError => new SystoleError('refused', text);
  const ip = readValue(primitive, 'parameters', 'master_ip');
  const [wantedIp = ip, prefix] = options.ip?.split('/') ?? [];
  if (wantedIp !== ip)
    throw refusal(
      `${clone} already uses the address ${ip}, which cannot be changed; for another server, specify its --cluster`,
    );
  if ((options.name ?? clone) !== clone)
    throw refusal(`this server already belongs to ${clone}; omit --name, or select another server with --cluster`);
  for (const option of ['standby', 'data-from'] as const) {
    const node = options[option];
    if (node !== undefined && node !== self && node !== peer)
      throw refusal(
        `${clone} runs on ${self} and ${peer}, and --${option} cannot change that.\n${howToMove(draft, primitive.id, node)}`,
      );
  }
  if (standby !== undefined && (options.standby ?? standby) !== standby)
    throw refusal(
      sh`${options.standby ?? ''} is the primary; for a switchover, run: systole service move ${clone} ${standby}`,
    );
  const address = addressOf(draft, ip);
  for (const [name, value] of Object.entries({ cidr_netmask: prefix, nic: options.nic })) {
    if (value !== undefined && (address === undefined || readValue(address, 'parameters', name) !== value))
      throw refusal(
        sh`the address ${ip ?? ''} already exists; to change it, run: systole resource param ${address?.id ?? 'ADDRESS'} set ${name} ${value}`,
      );
  }
  if (options['no-tls'] === true && pair.server.isTlsRequired)
    throw refusal(
      sh`--no-tls applies to a new pair; for this one, run: systole resource param ${primitive.id} set require_tls false`,
    );
}
