import { Module } from '@nestjs/common';
import { VerdictController } from '../health/verdict-controller.ts';
import { CoordinationController } from './coordination-controller.ts';
import { ConsoleController } from './console-controller.ts';
import { GatewayProxyController } from './gateway-proxy.ts';
import { PageController } from './page-controller.ts';

/** The console page, its data, and its access to the gateways. */
@Module({
  controllers: [
    PageController,
    VerdictController,
    ConsoleController,
    CoordinationController,
    GatewayProxyController,
  ],
})
export class ConsoleModule {}
