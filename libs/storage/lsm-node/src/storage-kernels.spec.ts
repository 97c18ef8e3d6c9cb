import { kernelsConformance } from '@holdfast/io/conformance';
import { storageKernels } from './storage-kernels.ts';

kernelsConformance('storageKernels', storageKernels);
