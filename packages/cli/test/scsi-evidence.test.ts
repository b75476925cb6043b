import { expect, test } from 'vitest';
import { scsiEvidence } from '../src/commands/cib/scsi-evidence.ts';

test.for(['/var/run/cluster/fence_scsi.key', '/var/run/cluster.key'])("finds fence_scsi's key in %s", (file) => {
  const evidence = scsiEvidence('n1', (path) => (path === file ? 'abcd0001' : undefined));
  expect(evidence).toMatchObject({ self: 'n1', ownKey: 'abcd0001' });
});
