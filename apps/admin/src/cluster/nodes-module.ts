import { Module } from '@nestjs/common';
import { NodeController } from './node-controller.ts';

/** The state of the data nodes. */
@Module({ controllers: [NodeController] })
export class NodesModule {}
