/** Lets the client read a file in a node's /proc, for a standby whose state only its kernel knows. */
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';

const port = 7700;

/** It never forks, because starting a process is slow in User-Mode Linux. */
const server = `
use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => ${port}, Listen => 5, ReuseAddr => 1) or die $@;
while (my $client = $server->accept) {
  print {$client} readline($file) if open($file, '<', $ARGV[0]);
  close $client;
}
`;

export const publishKernelState = (cluster: SystemdCluster, path: string): Promise<void> =>
  cluster.onAll(`cat >/opt/kernel-state.pl <<'END'${server}END
cat >/etc/systemd/system/kernel-state.service <<'END'
[Service]
ExecStart=perl /opt/kernel-state.pl ${path}
[Install]
WantedBy=multi-user.target
END
systemctl --no-reload enable kernel-state; systemctl start kernel-state`);

/** Prints that file of the node at `$host`, on the client. */
export const kernelState = `nc -d -w 3 $host ${port}`;
