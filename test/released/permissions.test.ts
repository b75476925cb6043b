/** The permission of every route. A new or changed row needs a review of what the route reveals or does. */
import { routes } from '@systole/api';
import { expect, test } from 'vitest';

const reviewed = {
  // These describe the node or the caller, and reveal no configuration.
  none: [
    'waitUntilIdle',
    'getQuorum',
    'getMessaging',
    'getNetwork',
    'getKeys',
    'createConsoleLink',
    'getMetrics',
    'getHealth',
    'isResourceHere',
  ],
  filtered: ['getStatus', 'getCib', 'getConfiguration', 'listProcedures'],
  read: [
    'getResilience',
    'previewResilience',
    'listConfigurations',
    'getServiceDefinition',
    'getFencingHistory',
    'listDevices',
    'listEvents',
    'streamEvents',
    'listTransitions',
    'queryMembers',
  ],
  targets: [
    'changeConfiguration',
    'replaceConfiguration',
    'restoreConfiguration',
    'setAttributes',
    'cleanUp',
    'endConsoleSessions',
    'runTool',
    'planServices',
    'startProcedure',
    'controlProcedure',
  ],
  // These change a node or the cluster, run programs, or can reveal a secret. A survey can stop and disable units.
  write: [
    'readmitNode',
    'shutDown',
    'fence',
    'confirmDown',
    'clearFencingHistory',
    'queryDevice',
    'trustDevice',
    'proceedWithoutNodes',
    'forceQuorum',
    'recordMessaging',
    'changeNetwork',
    'rotateKey',
    'getRemoteKey',
    'testAlerts',
    'enableMetrics',
    'disableMetrics',
    'enableConsole',
    'disableConsole',
    'surveyService',
    'matchService',
    'reloadService',
    'createVersion',
    'accessCopies',
    'runJob',
    'backUpService',
    'getResourceLogs',
  ],
  root: ['fetchReplicationLogin', 'reloadBackupKey', 'takeOver'],
};

test('every route has its reviewed permission', () => {
  const actual = Object.entries(routes).map(([name, { permission }]) => [name, permission]);
  const expected = Object.entries(reviewed).flatMap(([permission, names]) => names.map((name) => [name, permission]));
  expect(Object.fromEntries(actual)).toEqual(Object.fromEntries(expected));
});
