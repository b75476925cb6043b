/** The `configure` level: configuration statements, and commands that act on pending edits. */
import { applyOptions } from '../options/root.ts';
import { any, type Command, type Level, many, one, optional, type Safety } from '../interpreter/command-tree.ts';
import { examples } from './examples.ts';
import { configureOptions, getPropertyOptions, saveOptions, showOptions } from '../options/configure.ts';

const configureCommands = () => import('../commands/configure/edit.ts');
const commitCommands = () => import('../editing/commit.ts');
const showCommands = () => import('../commands/configure/show.ts');
const schemaCommands = () => import('../commands/configure/schema.ts');
const graphCommands = () => import('../commands/configure/graph.ts');
const agentCommands = () => import('../commands/ra/ra.ts');
const configurationCommands = () => import('../commands/history/configurations.ts');

/** A statement of the configuration language; the parser validates its arguments. */
const statement = (word: string, summary: string, safety: Safety, usage: string | readonly string[]): Command => ({
  word,
  summary,
  safety,
  usage: [usage].flat(),
  examples: examples.get(word) ?? [],
  arguments: [any('…', 'text')],
  isRaw: true,
  isStatement: true,
  run: async (context, args) => (await configureCommands()).statement(context, [word, ...args]),
});

export const configure: Level = {
  word: 'configure',
  aliases: ['config'],
  summary: 'show and change the cluster configuration',
  options: configureOptions,
  alone: async (context, args, root) => (await configureCommands()).configure(context, args, root),
  children: [
    {
      word: 'show',
      summary: 'show all or part of the configuration',
      safety: 'read-only',
      usage: ['[xml|json] [ID|type:KIND|tag:NAME|related:ID|changed …] [obscure:PATTERN] [--from-xml FILE]'],
      details: 'On a terminal, secrets and the values of parameters that match obscure:PATTERN are masked.',
      options: showOptions,
      arguments: [any('ID', 'selection')],
      isRaw: true,
      run: async (context, args) => (await showCommands()).show(context, args),
    },
    statement(
      'node',
      'define a node with its attributes and capacity',
      { simulatedAs: 'standby' },
      '[ID:] NAME[:remote] [attributes NAME=VALUE …] [utilization NAME=VALUE …]',
    ),
    statement(
      'primitive',
      'define a resource',
      { simulatedAs: 'create' },
      'ID {[CLASS:[PROVIDER:]]TYPE | @TEMPLATE} [params NAME=VALUE …] [meta NAME=VALUE …] ' +
        '[utilization NAME=VALUE …] [op NAME [SETTING=VALUE …] …]',
    ),
    statement(
      'group',
      'define a group of primitives that run on the same node and start in sequence',
      { simulatedAs: 'create' },
      'ID PRIMITIVE … [params …] [meta …]',
    ),
    statement(
      'clone',
      'run a primitive or group on several nodes',
      { simulatedAs: 'create' },
      'ID RESOURCE [params …] [meta clone-max=N promotable=true …]',
    ),
    statement(
      'bundle',
      'run replicas in containers, each with its own IP address',
      { simulatedAs: 'create' },
      'ID docker|podman image=NAME [replicas=N …] [network …] [storage …] [primitive ID]',
    ),
    statement(
      'rsc_template',
      'define a template for primitives',
      { simulatedAs: 'import' },
      'ID [CLASS:[PROVIDER:]]TYPE [params …] [meta …] [op …]',
    ),
    statement(
      'location',
      'make a resource prefer or avoid nodes',
      { simulatedAs: 'move' },
      'ID RESOURCE|/PATTERN/|{ RESOURCES } [role=R] {SCORE: NODE | rule …}',
    ),
    statement(
      'colocation',
      'keep resources on the same node or on different nodes',
      { simulatedAs: 'import' },
      'ID SCORE: RESOURCE[:ROLE] RESOURCE[:ROLE] … [node-attribute=NAME]',
    ),
    statement(
      'order',
      'define the order in which resources start and stop',
      { simulatedAs: 'import' },
      'ID [Mandatory:|Optional:|Serialize:] RESOURCE[:ACTION] RESOURCE[:ACTION] … [symmetrical=false]',
    ),
    statement(
      'rsc_ticket',
      'allow resources to run only while this site holds a ticket',
      { simulatedAs: 'import' },
      'ID TICKET: RESOURCE[:ROLE] … [loss-policy=stop|demote|fence|freeze]',
    ),
    statement('property', 'set cluster properties', { simulatedAs: 'maintenance' }, '[SET:] [rule …] NAME=VALUE …'),
    statement(
      'rsc_defaults',
      'set default meta attributes for all resources',
      { simulatedAs: 'import' },
      '[SET:] [rule …] NAME=VALUE …',
    ),
    statement(
      'op_defaults',
      'set defaults for all operations',
      { simulatedAs: 'import' },
      '[SET:] [rule …] NAME=VALUE …',
    ),
    statement(
      'fencing_topology',
      'define fencing levels: which devices fence a node, and in what order',
      { simulatedAs: 'import' },
      '[NODE:|pattern:REGEX|attr:NAME=VALUE] DEVICE[,DEVICE …] …',
    ),
    statement('tag', 'define a name for a set of resources or other elements', { simulatedAs: 'import' }, 'NAME ID …'),
    statement(
      'alert',
      'define an alert agent that is notified of cluster events',
      'harmless',
      'ID PATH [attributes …] [meta …] [select nodes|fencing|resources …] [to RECIPIENT …]',
    ),
    statement(
      'role',
      'define an ACL role and its permissions',
      'harmless',
      'ID read|write|deny cib|status|property:NAME|meta:RESOURCE:NAME|ref:ID|xpath:PATH …',
    ),
    statement('acl_target', 'assign ACL roles to a user', 'harmless', 'USER ROLE …'),
    statement('acl_group', 'assign ACL roles to a group of users', 'harmless', 'GROUP ROLE …'),
    // Deprecated keywords that the parser still accepts.
    ...(['ms', 'master', 'collocation', 'user'] as const).map((word): Command => ({
      ...statement(word, 'deprecated keyword, accepted for compatibility', { simulatedAs: 'import' }, '…'),
      isHidden: true,
    })),
    statement('monitor', 'add a monitor operation', { simulatedAs: 'import' }, 'RESOURCE[:ROLE] INTERVAL[:TIMEOUT]'),
    statement('xml', 'add an element written in XML', { simulatedAs: 'import' }, "'<ELEMENT …/>'"),
    statement('set', 'change one parameter, attribute or operation setting', { simulatedAs: 'parameter' }, [
      'ID.NAME VALUE',
      'ID.OPERATION[.INTERVAL].NAME VALUE',
    ]),
    {
      ...statement('delete', 'delete elements and the references to them', { simulatedAs: 'delete' }, 'ID …'),
      aliases: ['rm'],
    },
    statement('rename', 'rename an element and update all references to it', { simulatedAs: 'rename' }, 'ID NEW-ID'),
    statement('modgroup', 'add or remove a group member', { simulatedAs: 'delete' }, [
      'GROUP add PRIMITIVE [before|after PRIMITIVE]',
      'GROUP remove PRIMITIVE',
    ]),
    {
      ...statement(
        'load',
        'load configuration from a file',
        { simulatedAs: 'import' },
        '[xml] replace|update|push FILE [--prune]',
      ),
      options: applyOptions,
    },
    statement(
      'filter',
      'edit the configuration by piping it through a program',
      { simulatedAs: 'import' },
      "'PROGRAM' [ID …]",
    ),
    statement('erase', 'delete the entire configuration except the nodes', { simulatedAs: 'delete' }, '[nodes]'),
    {
      word: 'edit',
      summary: 'edit the configuration in a text editor',
      safety: { simulatedAs: 'import' },
      arguments: [any('ID', 'selection')],
      run: async (context, args) => (await showCommands()).edit(context, args),
    },
    {
      word: 'save',
      summary: 'save the configuration to a file',
      safety: 'read-only',
      options: saveOptions,
      arguments: [any('[xml] [ID …] FILE', 'file')],
      run: async (context, args) => (await showCommands()).save(context, args),
    },
    {
      word: 'graph',
      summary: 'export resources and constraints as a Graphviz or Mermaid diagram',
      safety: 'read-only',
      usage: ['[dot|mermaid] [FILE]', 'FILE [dot|mermaid]'],
      details:
        'Without FILE, prints to standard output. Render Graphviz output with "dot -Tsvg".\n\n' +
        'Solid arrows are order constraints, dashed arrows are colocations (pointing to the resource that is ' +
        'placed first), and dotted arrows are location constraints.',
      arguments: [optional('dot|mermaid|FILE', 'file'), optional('FILE|dot|mermaid', 'file')],
      run: async (context, args) => (await graphCommands()).graph(context, args),
    },
    {
      word: 'commit',
      summary: 'apply all pending edits as one atomic change',
      safety: { simulatedAs: 'import' },
      arguments: [optional('force', ['force'])],
      run: async (context, args) => (await commitCommands()).commitEdits(context, args),
    },
    {
      word: 'diff',
      summary: 'show uncommitted edits',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await commitCommands()).diffEdits(context),
    },
    {
      word: 'refresh',
      aliases: ['cancel'],
      summary: 'discard uncommitted edits',
      safety: 'shell-only',
      arguments: [],
      run: async (context) => (await commitCommands()).refresh(context),
    },
    {
      word: 'simulate',
      aliases: ['ptest'],
      summary: 'show what the cluster would do if the pending edits were committed',
      safety: 'read-only',
      arguments: [any('scores|actions|utilization', ['scores', 'actions', 'utilization', 'nograph'])],
      run: async (context, args) => (await commitCommands()).simulateEdits(context, args),
    },
    {
      word: 'verify',
      answers: true,
      summary: 'check the configuration for errors and common pitfalls',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await commitCommands()).verifyEdits(context),
    },
    {
      word: 'undo',
      needsCluster: true,
      summary: 'undo the last configuration change',
      safety: { simulatedAs: 'import' },
      arguments: [],
      run: async (context) => (await configurationCommands()).undo(context),
    },
    {
      word: 'get-property',
      aliases: ['get_property'],
      summary: 'print the value of a cluster property, or its default',
      safety: 'read-only',
      options: getPropertyOptions,
      arguments: [any('NAME', 'option')],
      run: async (context, args) => (await showCommands()).getProperty(context, args),
    },
    {
      word: 'describe',
      summary: 'describe cluster properties, with their default and current values',
      safety: 'read-only',
      arguments: [any('NAME', 'option')],
      run: async (context, args) => (await showCommands()).describeOptions(context, args),
    },
    {
      word: 'schema',
      summary: 'show the schema version used for XML export, and any deprecated names in use',
      safety: 'read-only',
      arguments: [optional('SCHEMA', 'text')],
      run: async (context, args) => (await schemaCommands()).schema(context, args),
    },
    {
      word: 'upgrade',
      summary: 'replace deprecated names (such as stonith-enabled and master-max) with current ones',
      safety: { simulatedAs: 'import' },
      arguments: [optional('force', ['force'])],
      run: async (context) => (await schemaCommands()).upgrade(context),
    },
    {
      word: 'validate-all',
      aliases: ['validate_all'],
      summary: 'validate the parameters of a primitive with its agent',
      safety: 'read-only',
      arguments: [one('PRIMITIVE', 'primitive')],
      run: async (context, args) => (await agentCommands()).validateResource(context, args),
    },
    {
      word: 'default-timeouts',
      aliases: ['default_timeouts'],
      summary: 'set operation timeouts to the values that the agent recommends',
      safety: { simulatedAs: 'import' },
      arguments: [many('PRIMITIVE', 'primitive')],
      run: async (context, args) => (await configureCommands()).defaultTimeouts(context, args),
    },
    {
      word: 'apply',
      summary: 'make the configuration match a file, like "systole apply"',
      safety: { simulatedAs: 'import' },
      usage: ['FILE [--prune]'],
      options: applyOptions,
      arguments: [one('FILE', 'file')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/apply.ts')).applyInSession(context, args),
    },
  ],
};
