/** The backups of a service: what can be restored, the last backup and restore test, and their actions. */
import type { BackupRow } from '@systole/api';
import { DatabaseBackup, History } from 'lucide';
import type { JSX } from 'preact';
import { useCluster, useMayConfigure } from '../cluster.ts';
import { Action } from '../components/action.tsx';
import { Icon } from '../components/icon.tsx';
import { Card } from '../components/layout.tsx';
import { RestorableStrip } from '../components/restorable-strip.tsx';
import { momentOf } from '../format.ts';
import { restorablePeriods, spanOf } from '../model/restore-times.ts';
import { urlOf } from '../router.ts';
import { Run } from './service-jobs.tsx';

export function Backups({ backups }: { readonly backups: BackupRow }): JSX.Element {
  const [{ now }, mayConfigure] = [useCluster(), useMayConfigure()];
  const { service, location, node, runs, tests, suspectBefore } = backups;
  const periods = restorablePeriods(backups);
  return (
    <Card title="Backups">
      {periods.length === 0 ? (
        <p>No backup is known to be restorable.</p>
      ) : (
        <RestorableStrip periods={periods} span={spanOf(periods, now)} />
      )}
      {tests.find(({ result }) => result === 'succeeded' || result === 'failed')?.result === 'failed' ? (
        <p>The last restore test has failed, so these backups may not be restorable.</p>
      ) : (
        suspectBefore !== undefined && <p>Times before {momentOf(suspectBefore * 1000)} may be damaged.</p>
      )}
      <p class="muted">
        Location: <code>{location}</code>
        {node === undefined && '. Backups are paused, because the service is not running.'}
      </p>
      <ul class="rows">
        {runs[0] !== undefined && <Run title="Full backup" run={runs[0]} />}
        {tests[0] !== undefined && <Run title="Restore test" run={tests[0]} />}
      </ul>
      <div class="actions">
        {node !== undefined && (
          <>
            <Action
              label={`Back up now: ${service}`}
              text="Back up now"
              icon={DatabaseBackup}
              does={{ act: 'backup', service }}
            />
            <Action
              label={`Test restore of ${service}`}
              text="Test restore"
              does={{ act: 'backup', service, isTest: true }}
            />
          </>
        )}
        {mayConfigure && (
          <a class="button" href={urlOf('/edit-restore', { name: service })}>
            <Icon of={History} />
            Restore
          </a>
        )}
      </div>
    </Card>
  );
}
