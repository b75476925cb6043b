/** The record of a volume's only current copy, on real kernels. */
import { expect, test } from 'vitest';
import { VolumeTrio } from '../lab/volume-trio.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const poll = { timeout: 300_000, interval: 3000 };

test(
  'a failover keeps every write, and the outdated copy is promoted only by "service promote"',
  { ...skipIf(notHere, needs('/usr/bin/linux.uml', 'debootstrap').unmet), timeout: 1_800_000 },
  async ({ annotate }) => {
    await using trio = await VolumeTrio.open(await buildDebianPackage());
    const { cluster } = trio;
    const record = async (): Promise<unknown> => {
      const request = `-d '{"resource":"volume:wiki"}' http://localhost/v1/copies`;
      const answer = await cluster.sh('n3', `curl -fsS --unix-socket /run/systole/systole.sock ${request}`);
      return (JSON.parse(answer) as { readonly record: { readonly copies: unknown } }).record.copies;
    };
    await trio.form();
    await trio.addWiki('--no-encrypt');
    const { active, standby } = await trio.untilRedundant();
    await expect.poll(record, poll).toEqual({});
    await trio.systole('configure save /root/in-sync.crm');

    const lostAt = Date.now();
    await cluster.lab.powerOff(active);
    await trio.nextWrite(serviceAddress, Date.now());
    await annotate(`writes resumed after ${Date.now() - lostAt} ms, with ${trio.successes.length} requests so far`);
    expect(await trio.lostWrites()).toEqual([]);
    expect(await record()).toEqual({ [standby]: 'primary' });
    expect(await trio.systole('configure show')).not.toContain('drbd-fence');

    // The former primary returns with quorum, but cannot get the newer data.
    await cluster.sh(standby, `ip rule add to ${cluster.lab.address(active)} ipproto tcp unreachable`);
    await cluster.lab.power.turn('on', active);
    await cluster.hasJoined(active);
    await cluster.lab.powerOff(standby);
    const offAt = Date.now();
    const status = async (): Promise<string> => (await cluster.trySh('n3', 'systole status')).stdout;
    await expect.poll(status, poll).toContain(`systole service promote wiki ${active}`);
    await cluster.trySh('n3', 'systole --force configure load replace /root/in-sync.crm');
    const report = async (): Promise<unknown> =>
      JSON.parse((await cluster.trySh('n3', 'systole --json status')).stdout);
    await expect.poll(report, poll).toMatchObject({ transition: { state: 'idle' }, failures: [] });
    expect(await record()).toEqual({ [standby]: 'primary' });
    expect(await cluster.sh(active, 'drbdadm role systole-wiki')).toMatch(/^Secondary/u);
    expect(trio.successes.filter(({ asked, page }) => asked > offAt && page !== undefined)).toEqual([]);

    expect(await trio.systole(`--force service promote wiki ${active}`)).toContain('will be lost permanently');
    await trio.nextWrite(serviceAddress, Date.now());
    expect(await record()).toEqual({ [active]: 'primary' });
  },
);
