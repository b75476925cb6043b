/** The console's forms in Chromium against real daemons, through a failing network. */
import { describe, expect, test } from 'vitest';
import { openPage } from '../../packages/console/test/chromium.ts';
import { consoleLink, startBrowser, startConsole } from '../lab/console-lab.ts';
import { withConsoleUser } from '../lab/console-user.ts';
import { devices, Visitor } from '../lab/console-visitor.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const waitMs = 150_000;
const poll = { timeout: waitMs, interval: 2000 };

async function apply(user: Visitor, button: string): Promise<void> {
  await user.preview(button);
  await user.apply();
  await user.close();
}

describe('the console', { ...skipIf(notHere, needs('chromium', 'openssl').unmet), timeout: 900_000 }, () => {
  test('saves a change once although the network fails meanwhile, and puts a node in maintenance', async () => {
    await using cluster = await openCluster('property fencing-enabled=false', {
      nodes: ['n1'],
      prepare: withConsoleUser,
    });
    const { lab } = cluster;
    const program = 'echo $$ >>/run/starts; exec sleep infinity';
    await lab.systole('n1', 'service', 'add', 'shop', '--command', program, '--no-data');
    await startConsole(lab, 'n1', 'configure');
    await using browser = await startBrowser(lab);
    const page = await openPage(browser, { waitMs, browserLog: [] }, devices.keyboard);
    await page.goto(await consoleLink(lab, 'n1'));
    const user = new Visitor(page, 'keyboard');
    const starts = async (): Promise<readonly string[]> =>
      (await lab.machine('n1').run('cat', '/run/starts')).trim().split('\n');

    // First the response is lost, and then the request.
    for (const [index, [from, to]] of (
      [
        ['n1', 'client'],
        ['client', 'n1'],
      ] as const
    ).entries()) {
      await user.goTo('shop');
      await user.follow('Change options');
      await user.type('Environment variables', `ROUND=${index}`);
      await user.preview('Preview changes');
      await page.route('**/v1/console/do', (route) => lab.network.block(from, to).then(() => route.continue()), {
        times: 1,
      });
      await user.press('Apply');
      await user.sees('The outcome is unknown');
      await lab.network.unblock();
      await user.dialog.getByText(/^Done/u).waitFor();
      await user.close();
      expect(await starts()).toHaveLength(index + 2);
    }

    await user.goTo('n1');
    await apply(user, 'Put n1 in maintenance');
    const before = await starts();
    await lab.machine('n1').run('kill', before.at(-1) ?? '');
    await user.navigate('Services');
    await user.sees(/n1 is in maintenance/u);
    expect(await user.barriers('maintenance')).toEqual([]);
    expect(await starts()).toEqual(before);
    await user.goTo('n1');
    await apply(user, 'End maintenance of n1');
    await expect.poll(starts, poll).toHaveLength(before.length + 1);
  });
});
