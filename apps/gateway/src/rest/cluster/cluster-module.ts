import { Module } from '@nestjs/common';
import { ClusterController } from './cluster-controller.ts';
import { GatewayController } from './gateway-controller.ts';
import { RangeController } from './range-controller.ts';
import { ResetController } from './reset-controller.ts';

/** The members and the ranges of the cluster. */
@Module({ controllers: [ClusterController, GatewayController, RangeController, ResetController] })
export class ClusterModule {}
