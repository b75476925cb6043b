/** Which certificate a real server under `ocf:systole:pgsql` gets when an administrator changes its TLS settings. */
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { LocalPair, programs } from './local-pair.ts';

const unmet = needs('root', 'unshare', 'setpriv', 'openssl', `${programs}/postgres`).unmet;

test(
  "a reload adopts the operator's certificate, unless replication cannot use it",
  { ...skipIf(unmet), timeout: 400_000 },
  async () => {
    await using pair = await LocalPair.open();
    pair.parameters['require_tls'] = 'true';
    const certificate = (): Promise<string> => pair.sql('n1', 'SHOW ssl_cert_file');
    const monitor = async (): Promise<string> => {
      const { code, stderr } = await pair.act('n1', 'monitor');
      return `${code} ${stderr}`;
    };
    const configure = async (lines: string): Promise<void> => {
      await pair.sh('n1', `printf "${lines}\\n" >>$DATA/postgresql.conf`);
      await pair.sql('n1', 'SELECT pg_reload_conf()');
    };
    const issue = (key: string): Promise<string> =>
      pair.sh(
        'n1',
        `umask 077; owner openssl req -x509 -newkey ${key} -nodes -subj /CN=db -keyout $DATA/key.pem -out $DATA/own.pem`,
      );
    // The agent uses channel binding if there is a password file in the home directory, which is below /var/lib.
    await pair.sh('n1', 'owner mkdir -p ~postgres; owner install -m 600 /dev/null ~postgres/.pgpass');
    await pair.perform('n1 start', 'n1 promote');
    const generated = await certificate();
    expect(generated).toMatch(/\/tls\/server\.pem$/);

    await issue('ed25519');
    await configure("ssl = on\\nssl_cert_file = 'own.pem'\\nssl_key_file = 'key.pem'");
    await pair.monitorUntil('it is degraded', async () => /^191 .*Ed25519.*RSA or ECDSA/s.test(await monitor()));
    await pair.perform('n1 reload-agent');
    expect(await certificate()).toBe(generated);

    await issue('ec -pkeyopt ec_paramgen_curve:P-256');
    await pair.monitorUntil("it uses the operator's certificate", async () => (await certificate()) === 'own.pem');
    expect(await monitor()).toMatch(/^8 /);

    await configure('ssl = off');
    await pair.monitorUntil("it uses the agent's certificate", async () => (await certificate()) === generated);
    expect(await pair.sql('n1', 'SHOW ssl')).toBe('on');
  },
);
