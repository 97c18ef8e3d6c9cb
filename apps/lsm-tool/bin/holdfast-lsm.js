#!/usr/bin/env node
import { importProgram } from '../../../tools/node/project-node.mjs';

await importProgram(new URL('../dist/main.js', import.meta.url));
