import { expect, test } from 'vitest';
import { refuseBesidePacemaker } from '../../src/system/pacemaker.ts';

test('the daemon refuses to start while Pacemaker runs, and gives a remedy', () => {
  expect(() => refuseBesidePacemaker(() => ['systemd', 'pacemakerd', 'corosync'])).toThrow(
    /Pacemaker is running on this machine.*systemctl disable --now pacemaker/,
  );
  expect(() => refuseBesidePacemaker(() => ['systemd', 'corosync'])).not.toThrow();
});
