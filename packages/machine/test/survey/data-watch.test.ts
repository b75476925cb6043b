import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { standardPlaces } from '@systole/ra';
import { expect, onTestFinished, test } from 'vitest';
import { cluster } from '../../../status/test/resilience-support.ts';
import { DataWatch } from '../../src/survey/data-watch.ts';
import { volumesInSurvey } from '../../src/survey/installation.ts';
import { configuredServices } from '../../src/units/configured-services.ts';

/** Stands for a survey that takes 30 s, and so fails with a shorter timeout. */
const slowAgent = '#!/bin/sh\n[ "$OCF_RESKEY_CRM_meta_timeout" -gt 30000 ] && echo volume /srv/shop/www\n';

test('the volumes of a Compose project are found on a busy node', async () => {
  const own = mkdtempSync(join(tmpdir(), 'systole-data-watch-'));
  onTestFinished(() => rmSync(own, { recursive: true }));
  mkdirSync(join(own, 'compose'));
  writeFileSync(join(own, 'compose/compose'), slowAgent, { mode: 0o755 });
  const { configuration } = cluster(['primitive shop ocf:systole:compose params directory=/srv/shop']);
  const probe = { id: 'shop_last_0', operation: 'monitor', intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
  const history = [{ id: 'shop', agent: {}, operations: [probe] }];
  const scan = Promise.withResolvers<void>();
  const watch = new DataWatch({
    places: { ...standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }), own },
    now: () => 0,
    resultChanged: scan.resolve,
    failed: scan.reject,
  });
  const check = () => watch.check(configuration, configuredServices(configuration), history);

  expect(check()).toEqual([]);
  await scan.promise;
  expect(check()).toMatchObject([{ resource: 'shop', directories: [{ path: '/srv/shop/www', storage: 'local' }] }]);
});

test('an anonymous volume is searched for data, unless the container uses it as a cache', () => {
  const survey =
    'running\nanonymous-volume /v/a/_data\t/data\nanonymous-volume /v/b/_data\t/var/cache/nginx\nvolume /srv/www\n';
  expect(volumesInSurvey(survey)).toEqual({ named: ['/srv/www'], anonymous: ['/v/a/_data'] });
});
