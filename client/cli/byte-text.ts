// UTF-8 as a string with a character for each byte. It can be searched and cut like the text, but needs no decoding.

export type ByteText = string;

export const byteTextOf = ({ buffer, byteOffset, length }: Uint8Array): ByteText =>
  Buffer.from(buffer, byteOffset, length).toString('latin1');

export const bytesOf = (text: ByteText): Buffer => Buffer.from(text, 'latin1');
