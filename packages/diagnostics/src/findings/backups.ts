/** Reports the services whose backups are failing, late, incomplete or untested. */
import type { BackupProblem, StatusFinding, StatusReport } from '@systole/api';
import { printable, sh } from '@systole/kernel';

function remedyOf(service: string, { kind }: BackupProblem): Pick<StatusFinding, 'code' | 'advice'> {
  const backup = sh`systole service backup ${service}`;
  switch (kind) {
    case 'upload':
      return { code: 'backup.upload', advice: 'check the backup location; uploads are retried twice a minute' };
    case 'failed':
      return { code: 'backup.failed', advice: `fix the cause, and run: ${backup}` };
    case 'late':
      return { code: 'backup.late', advice: `run: ${backup}` };
    case 'gap':
      return { code: 'backup.gap', advice: `that backup starts automatically; to wait for one, run: ${backup}` };
    case 'inconsistent':
      return {
        code: 'backup.inconsistent',
        advice: 'have a job write a dump to another directory, and name only that one with --backup-path',
      };
    case 'test':
      return {
        code: 'backup.untested',
        advice: `damaged backups are replaced by a new one automatically; fix any other cause, and run: ${backup} --test`,
      };
    case 'cluster':
      return { code: 'backup.configuration', advice: 'fix the cause; it is retried every minute' };
  }
}

export const backupFindings = ({ backups = [] }: Pick<StatusReport, 'backups'>): readonly StatusFinding[] =>
  backups.flatMap(({ service, problems }) =>
    problems.map((problem) => ({
      ...remedyOf(service, problem),
      level: 'warning',
      text: printable(`backup of ${service}: ${problem.text}`),
      about: { resource: service },
      cures: [],
    })),
  );
