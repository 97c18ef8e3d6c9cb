import { Module } from '@nestjs/common';
import { PipelineController } from './pipeline-controller.ts';
import { PipelineServices } from './pipeline-services.ts';

/** Independent requests that share one HTTP request (ADR 0156). */
@Module({ controllers: [PipelineController], providers: [PipelineServices] })
export class PipelineModule {}
