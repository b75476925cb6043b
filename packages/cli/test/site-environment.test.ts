import { expect, test } from 'vitest';
import { siteEnvironment } from '../../takeover/src/site-environment.ts';

test("a takeover keeps the site's variables and drops Pacemaker's own", () => {
  const files: Readonly<Record<string, string>> = {
    '/etc/sysconfig/pacemaker': 'PCMK_debug=yes\nVALGRIND_OPTS="--x"\nhttps_proxy=http://proxy:3128\n. /etc/profile\n',
    '/etc/sysconfig/sbd': 'SBD_DEVICE="/dev/a;/dev/b"\n',
  };
  expect(siteEnvironment((path) => files[path] ?? '')).toEqual({
    variables: { https_proxy: 'http://proxy:3128', SBD_DEVICE: '/dev/a;/dev/b' },
    skipped: ['/etc/sysconfig/pacemaker:4'],
  });
});
