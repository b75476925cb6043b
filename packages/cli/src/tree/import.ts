/** The `import` level. */
import { type Level, many, one } from '../interpreter/command-tree.ts';

const commands = () => import('../commands/import.ts');

const output =
  'Prints the configuration to standard output, and a report to standard error. It needs no daemon and changes ' +
  'nothing. The report gives the file and line of every setting that is lost, behaves differently, or is only ' +
  'worth knowing about (lost, different, known). A malformed file is an error, and prints no configuration.';

export const importLevel: Level = {
  word: 'import',
  summary: 'translate the configuration of keepalived or ldirectord',
  children: [
    {
      word: 'keepalived',
      summary: 'translate the keepalived.conf of each node into a cluster configuration',
      safety: 'read-only',
      details:
        `${output}\n\n` +
        "NODE is the node's name in the cluster, and also selects the lines marked @NODE. Several nodes can share " +
        'a file. Included files are read from this machine. With a single file, the report states what was assumed ' +
        'about the other nodes.',
      examples: [
        'systole import keepalived n1=n1.conf n2=n2.conf >pair.crm',
        'systole import keepalived lb1=keepalived.conf lb2=keepalived.conf',
      ],
      arguments: [many('NODE=FILE', 'file')],
      run: async (context, args) => (await commands()).keepalived(context, args),
    },
    {
      word: 'ldirectord',
      summary: 'translate ldirectord.cf into an IPVS resource with health checks',
      safety: 'read-only',
      details:
        `${output}\n\n` +
        'Host and service names are looked up in /etc/hosts and /etc/services. The result contains no floating IP ' +
        'address, because ldirectord does not manage one.',
      examples: ['systole import ldirectord /etc/ha.d/ldirectord.cf >directors.crm'],
      arguments: [one('FILE', 'file')],
      run: async (context, args) => (await commands()).ldirectord(context, args),
    },
  ],
};
