import { testPages } from '../../framework/page-reader.ts';
import { pythonSkipReason } from '../../framework/python.ts';

testPages('python', pythonSkipReason());
