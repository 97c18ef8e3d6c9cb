import { Module } from '@nestjs/common';
import { VerdictController } from '../health/verdict-controller.ts';
import { CoordinationController } from './coordination-controller.ts';
import { DashboardController } from './dashboard-controller.ts';
import { GatewayProxyController } from './gateway-proxy.ts';
import { PageController } from './page-controller.ts';

/** The dashboard page, its data, and its access to the gateways. */
@Module({
  controllers: [
    PageController,
    VerdictController,
    DashboardController,
    CoordinationController,
    GatewayProxyController,
  ],
})
export class DashboardModule {}
