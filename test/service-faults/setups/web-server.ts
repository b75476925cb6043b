/** The `web-server` recipe, with Debian's nginx. */
import { serviceAddress, type Setup } from '../setup.ts';

export const webServer: Setup = {
  name: 'web-server',
  needs: ['nginx', 'curl'],
  install: (cluster) => cluster.onAll('echo shop >/var/www/html/index.html; systemctl disable --now nginx'),
  configure: `systole --wait --force script run web-server ip=${serviceAddress} url=http://localhost/`,
  resource: 'web',
  request: `curl -fsm 2 http://${serviceAddress}/`,
  mainProcess: /^nginx: master process/u,
  worker: /^nginx: worker process/u,
  errors: { begin: 'chmod 0 /var/www/html/index.html', end: 'chmod 644 /var/www/html/index.html' },
  brokenConfiguration: { begin: 'echo typo >/etc/nginx/conf.d/typo.conf', end: 'rm /etc/nginx/conf.d/typo.conf' },
  restart: 'systemctl restart nginx',
};
