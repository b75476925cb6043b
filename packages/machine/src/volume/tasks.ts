/** What the daemon does to this machine's disks and directories for a replicated volume. Every task can be repeated. */
import type { StorageSurvey } from '@systole/api';
import type { VolumeTask } from '@systole/procedures/task';
import { agentOf } from './agent.ts';
import { guardUnits, putBack, setAside } from './directories.ts';
import { needUnused } from './disks.ts';
import { surveyStorage } from './survey.ts';
import { exportData, importData } from './transfer.ts';

export function runVolumeTask(task: VolumeTask, agents: string): Promise<StorageSurvey> | void {
  switch (task.name) {
    case 'volume-survey':
      return surveyStorage(task.input);
    case 'volume-initialize':
      needUnused(task.input.disk);
      return void agentOf(agents, task.input)('initialize');
    case 'volume-erase':
      return void agentOf(agents, task.input)('erase');
    case 'volume-set-aside':
      return setAside(task.input, task.input.parents);
    case 'volume-put-back':
      return putBack(task.input);
    case 'volume-guard-units':
      return guardUnits(task.input);
    case 'volume-import':
      return importData(task.input, agentOf(agents, task.input));
    case 'volume-export':
      return exportData(task.input, agentOf(agents, task.input));
  }
}
