// DocFX requires every word of a query, but its index leaves out these stop words of lunr.
const stopWords = new Set(`
  a able about across after all almost also am among an and any are as at be because been but by can cannot could
  dear did do does either else ever every for from get got had has have he her hers him his how however i if in into
  is it its just least let like likely may me might most must my neither no nor not of off often on only or other
  our own rather said say says she should since so some than that the their them then there these they this tis to
  too twas us wants was we were what when where which while who whom why will with would yet you your
`.trim().split(/\s+/));

// DocFX has no hook for the query, which it sends to its worker as "+size +a +cluster".
const post = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...rest) {
  const words = message?.q?.toLowerCase().match(/\w+/g)?.filter(word => !stopWords.has(word));
  post.call(this, words?.length ? { q: words.map(word => `+${word}`).join(' ') } : message, ...rest);
};

export default {};
