/** `systole postgresql encrypt`: makes a running pair require TLS, and closes the network to its superuser. */
import { SystoleError } from '@systole/kernel';
import { readValue } from '@systole/language/model/values';
import { readHba } from '@systole/machine/postgresql/debian';
import { query } from '@systole/machine/postgresql/local-server';
import { checkEncryption, type EncryptionFacts } from '@systole/services/postgresql/checks';
import type { PairEncryption } from '@systole/services/steps/postgresql';
import type { Context } from '../../shell/context.ts';
import { runDriven } from '../../shell/driven.ts';
import { refuseIfHeldBack } from './await-role.ts';
import { isCurrent, memberOf, needPrimary } from './pair.ts';
import { enforce, needSameRelease } from './preflight.ts';
import { readPair } from './recovery.ts';

const factsQuery = (user: string): string => `SELECT json_build_object(
  'hasScramPassword', (SELECT rolpassword LIKE 'SCRAM-%' FROM pg_authid WHERE rolname = '${user.replaceAll("'", "''")}'),
  'sessions', (SELECT coalesce(json_agg(json_build_object('user', usename, 'address', host(client_addr), 'hasTls', ssl)), '[]')
    FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE NOT client_addr << '127.0.0.0/8' AND client_addr <> '::1'
    AND pid NOT IN (SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'systole_standby' AND active)))`;

export async function encrypt(context: Context, args: readonly string[]): Promise<void> {
  const { report, draft, pair } = await readPair(context, args);
  const { self, peer, server, primitive } = pair;
  needPrimary(report, pair);
  if (!isCurrent(draft, pair, peer))
    throw new SystoleError('refused', `${peer} is not a synchronous standby; fix that first (see "systole status")`);
  for (const node of [self, peer]) refuseIfHeldBack(report, draft, pair, node);
  await needSameRelease(context, pair);
  const live = JSON.parse(query(server, factsQuery(server.user))) as Pick<
    EncryptionFacts,
    'hasScramPassword' | 'sessions'
  >;
  enforce(
    context,
    self,
    checkEncryption({ ...live, user: server.user, superuser: server.owner, hba: readHba(server) }),
  );

  const input: PairEncryption = {
    ...memberOf(pair),
    primary: self,
    before: readValue(primitive, 'parameters', 'require_tls') ?? null,
  };
  await runDriven(context, { kind: 'postgresql-encrypt', node: self, command: 'postgresql encrypt' }, input);
  context.answer(
    { done: true },
    `Replication between ${self} and ${peer} is encrypted. The rules that the setup added to pg_hba.conf require TLS, and do not admit ${server.owner}.`,
  );
}
