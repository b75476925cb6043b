import { expect, test } from 'vitest';
import { parseKeepalivedDump } from '../../src/host/takeover/keepalived-dump.ts';

test('reads the states and addresses of instances and sync groups, and ignores routes and peers', () => {
  const dump = `------< VRRP Topology >------
 VRRP Instance = web
   Wantstate = BACKUP
   State = MASTER
   Virtual IP (2):
     10.0.0.100/24 brd 10.0.0.255 dev eth0 scope global set
     10.0.0.101 dev vrrp.51@eth0 scope global set
   Virtual IP Excluded (1):
     fd00::1/64 dev eth1 scope global set
   Virtual Routes :
     10.9.0.0/24 via inet 10.0.0.1 dev eth0
 VRRP Instance = cloud
   State = FAULT
------< VRRP Sync groups >------
 VRRP Sync Group = both, BACKUP
   VRRP member instances = 2
`;
  const addresses = [
    { ip: '10.0.0.100', nic: 'eth0' },
    { ip: '10.0.0.101', nic: 'vrrp.51' },
    { ip: 'fd00::1', nic: 'eth1' },
  ];
  expect(parseKeepalivedDump(dump)).toEqual([
    { type: 'INSTANCE', name: 'web', state: 'MASTER', addresses },
    { type: 'INSTANCE', name: 'cloud', state: 'FAULT', addresses: [] },
    { type: 'GROUP', name: 'both', state: 'BACKUP', addresses: [] },
  ]);
});
