import { describeScenarios, OTHER_FILES } from '../../framework/python-scenarios.ts';

describeScenarios(OTHER_FILES);
