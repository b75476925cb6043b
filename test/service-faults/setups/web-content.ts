/** The `web-content` example. The client uploads files with WebDAV, which nginx accepts only at the floating address. */
import { addDataDisks, dataDiskNeeds } from '../../lab/data-disks.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { webServer } from './web-server.ts';

const uploads = `server {
    listen ${serviceAddress}:80;
    root /srv/www;
    location /orders/ { dav_methods PUT; client_max_body_size 0; autoindex on; autoindex_format json; }
}`;

const reload = "pkill -HUP -f '^nginx: master' || :";

export const webContent: Setup = {
  ...webServer,
  name: 'web-content',
  nodes: ['n1', 'n2', 'n3'],
  needs: ['nginx', 'curl', 'rsync', 'inotifywait', ...dataDiskNeeds],
  install: async (cluster, cleanUp) => {
    await cluster.onAll(`mkdir -p /srv/www; echo '${uploads}' >/etc/nginx/conf.d/uploads.conf`);
    await addDataDisks(cluster, '/srv/www', '100M', cleanUp);
    await cluster.sh('n1', 'install -d -o www-data /srv/www/orders');
  },
  configure: (cluster) => followExample(cluster, 'web-content', 'Set up'),
  resource: 'copies',
  request: 'curl -fsm 2 -X PUT -d $n http://$host/orders/$n',
  readBack: `curl -fsm 10 -o /run/orders http://$host/orders/ && awk -F '"' '!/"size":0 / { print $4 }' /run/orders`,
  errors: {
    begin: `echo 'deny all;' >/etc/nginx/conf.d/deny.conf; ${reload}`,
    end: `rm /etc/nginx/conf.d/deny.conf; ${reload}`,
  },
  dataDirectory: '/srv/www',
  standby: {
    // A file takes about two seconds to arrive.
    isReady: 'sleep 1; curl -fsm 2 --retry 2 --retry-delay 1 --retry-all-errors http://$host/orders/$n',
    replication: {
      broken: {
        begin: "nft 'table inet broken { chain input { type filter hook input priority 0; tcp dport 873 drop; }; }'",
        end: 'nft delete table inet broken',
      },
      bulkWrite: 'head -c 20M /dev/urandom | curl -fsS -T - http://$host/orders/archive',
      // The writes of about three seconds.
      lostWritesMax: 10,
      // The agent's timeouts for a transfer and for the next connection.
      timeoutMs: 23_000,
    },
  },
};
