import { expect, test } from 'vitest';
import { refuseBesidePacemaker } from '../../src/system/pacemaker.ts';

test('the daemon does not start where Pacemaker runs, and says what to do', () => {
  expect(() => refuseBesidePacemaker(() => ['systemd', 'pacemakerd', 'corosync'])).toThrow(
    /Pacemaker is running on this machine.*systemctl disable --now pacemaker/,
  );
  expect(() => refuseBesidePacemaker(() => ['systemd', 'corosync'])).not.toThrow();
});
