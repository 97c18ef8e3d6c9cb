import { Module } from '@nestjs/common';
import { WebhookController, WebhookListController } from './webhook-controller.ts';

/** The URLs to which queues push their messages. */
@Module({ controllers: [WebhookController, WebhookListController] })
export class WebhookModule {}
