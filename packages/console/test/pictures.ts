/** Takes the pictures of the manual: `npm run pictures`. The cluster in them is made up; the page is the built one. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { PageTrial } from './browser.ts';
import { resource, status, trouble } from './fake-daemon.ts';

const folder = join(import.meta.dirname, '../../../docs/pictures');
const now = Date.UTC(2026, 11, 1, 3, 10, 20);
const minute = 60_000;

const failed = trouble('resource.failed', 'error', 'www has failed on n1', {
  since: now - 3 * minute,
  cause: 'monitor: not running. It runs on n2 now.',
  advice: 'First mend the cause, on n1: journalctl -u nginx',
  about: { resource: 'www', node: 'n1' },
  cures: [
    {
      label: 'Clean up www on n1',
      command: 'systole resource cleanup www n1',
      draft: { act: 'cleanUp', resource: 'www', node: 'n1' },
    },
  ],
});
const lost = trouble('node.offline', 'warning', 'n3 is offline', {
  since: now - 94_000,
  cause: 'it was fenced by power3',
  about: { node: 'n3' },
  cures: [
    { label: 'Switch n3 on', command: 'systole node fence n3 on', draft: { act: 'fence', node: 'n3', action: 'on' } },
  ],
});
const web = [
  resource('address', ['n2'], { within: 'shop' }),
  resource('www', ['n2'], { within: 'shop' }),
  resource('sessions', ['n2'], { within: 'shop' }),
];
const atWork = status({
  troubles: [lost],
  nodes: ['n1', 'n2', 'n3'].map((name) => ({
    name,
    kind: 'member',
    state: name === 'n3' ? 'offline' : 'online',
    isDc: name === 'n2',
  })),
  resources: [
    ...web,
    resource('database', ['n1'], { within: 'store', role: 'Promoted' }),
    resource('archive', ['n1'], { within: 'store' }),
    resource('mail', ['n1'], { role: 'Starting' }),
    resource('search', []),
    resource('reports', ['n2'], { flags: ['maintenance'], managed: false }),
    resource('backup', ['n1']),
  ],
  transition: {
    state: 'busy',
    controller: 'dc.executing',
    done: 3,
    pending: 4,
    running: [{ operation: 'start', resource: 'mail', node: 'n1' }],
  },
});
const events = [
  ['n3 is lost (heartbeat timeout)', 34],
  ['n3 was fenced (off) by power3 from n2', 30],
  ['transition 12: 7 actions, because of the loss of n3', 30],
  ['start of database on n1 done', 27],
  ['promote of database on n1 done', 24],
  ['start of archive on n1 done', 22],
] as const;

const trial = await PageTrial.open();
try {
  mkdirSync(folder, { recursive: true });
  trial.daemon.status = status({ resources: [...web, resource('backup', ['n1'])], troubles: [failed] });
  const phone = await trial.page({ timezoneId: 'UTC', deviceScaleFactor: 2 });
  await phone.clock.setFixedTime(now);
  await phone.goto(`${trial.url}/#in=right`);
  await phone.getByText('It runs on n2 now').waitFor();
  await phone.screenshot({ path: join(folder, 'console-phone.png') });

  trial.daemon.status = atWork;
  trial.daemon.codes.add('right');
  const screen = await trial.page({ timezoneId: 'UTC', viewport: { width: 1120, height: 800 }, colorScheme: 'dark' });
  await screen.clock.setFixedTime(now);
  await screen.goto(`${trial.url}/#in=right`);
  await screen.getByText('At work').waitFor();
  for (const [number, [text, agoS]] of events.entries())
    trial.daemon.tell('event', {
      number,
      at: now - minute - 1000 * agoS,
      level: 'info',
      subsystem: 'crm',
      event: 'told',
      text,
      fields: {},
    });
  await screen.getByText('start of archive on n1 done').waitFor();
  await screen.screenshot({ path: join(folder, 'console-wide.png') });
} finally {
  await trial.close();
}
