import { Module } from '@nestjs/common';
import { ClusterController } from './cluster-controller.ts';
import { RangeController } from './range-controller.ts';

/** The members and the ranges of the cluster. */
@Module({ controllers: [ClusterController, RangeController] })
export class ClusterModule {}
